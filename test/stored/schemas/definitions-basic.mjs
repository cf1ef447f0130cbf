// The schemas whose registered definitions are in definitions-basic.json, each with a valid input and its output.
import { toStandardJsonSchema } from "@valibot/to-json-schema";
import { type } from "arktype";
import * as v from "valibot";
import { z } from "zod";

const zod = (field) => z.object({ field });
const valibot = (field) => toStandardJsonSchema(v.object({ field }));
const ark = (field) => type({ field });
const at = new Date("2026-07-01T10:00:00.000Z");
const order = { id: "o-1", total: 12, status: "new", tags: ["a"] };

/** Each row is `[schema, input of the field, output of the field]`. */
export const schemas = {
  "zod-object": [
    zod(
      z.object({
        id: z.string(),
        total: z.number().min(0),
        status: z.enum(["new", "paid"]),
        tags: z.array(z.string()),
        note: z.string().optional(),
      }),
    ),
    order,
    order,
  ],
  "zod-default": [zod(z.number().default(1)), undefined, 1],
  "zod-date": [zod(z.date()), at, at],
  "zod-bigint": [zod(z.bigint()), 2n ** 60n, 2n ** 60n],
  "zod-email": [zod(z.email()), "ada@example.com", "ada@example.com"],
  "zod-regex": [zod(z.string().regex(/^[A-Z]{3}$/)), "EUR", "EUR"],
  "zod-ignore-case": [zod(z.string().regex(/^[a-z]{3}$/i)), "EUR", "EUR"],
  "zod-coerce": [zod(z.coerce.number()), "12", 12],
  "zod-trim": [zod(z.string().trim().length(3)), "EUR ", "EUR"],
  "valibot-object": [
    valibot(
      v.object({
        id: v.string(),
        total: v.pipe(v.number(), v.minValue(0)),
        status: v.picklist(["new", "paid"]),
        tags: v.array(v.string()),
        note: v.optional(v.string()),
      }),
    ),
    order,
    order,
  ],
  "valibot-ignore-case": [valibot(v.pipe(v.string(), v.regex(/^[a-z]{3}$/i))), "EUR", "EUR"],
  "valibot-coerce": [valibot(v.pipe(v.string(), v.transform(Number))), "12", 12],
  "valibot-trim": [valibot(v.pipe(v.string(), v.trim(), v.length(3))), "EUR ", "EUR"],
  "arktype-object": [
    ark({ id: "string", total: "number >= 0", status: "'new' | 'paid'", tags: "string[]", "note?": "string" }),
    order,
    order,
  ],
  "arktype-ignore-case": [ark(/^[a-z]{3}$/i), "EUR", "EUR"],
  "arktype-coerce": [ark("string.numeric.parse"), "12", 12],
  "arktype-trim": [ark("string.trim"), "EUR ", "EUR"],
};
