// The schemas whose registered definitions are in definitions-unenforced.json, each with a valid input and its output.
import { toStandardJsonSchema } from "@valibot/to-json-schema";
import { type } from "arktype";
import * as v from "valibot";
import { z } from "zod";

const zod = (field) => z.object({ field });
const valibot = (field) => toStandardJsonSchema(v.object({ field }));
const ark = (field) => type({ field });

const uuid = "0b9f6c1e-5d3a-4f7b-9c2e-8a1d4e6f7a90";
const time = "2026-07-01T10:00:00.000Z";

/** Each row is `[valid string, Zod, Valibot, ArkType]`. */
const formats = {
  ipv4: ["192.0.2.1", z.ipv4(), v.ipv4(), "string.ip.v4"],
  ipv6: ["2001:db8::1", z.ipv6(), v.ipv6(), "string.ip.v6"],
  email: ["ada@example.com", z.email(), v.email(), "string.email"],
  uuid: [uuid, z.uuid(), v.uuid(), "string.uuid"],
  url: ["https://example.com/a?b=1", z.url(), v.url(), "string.url"],
  datetime: [time, z.iso.datetime(), v.isoTimestamp(), "string.date.iso"],
  base64: ["APv//g==", z.base64(), v.base64(), "string.base64"],
  date: ["2026-07-01", z.iso.date(), v.isoDate()],
  time: ["10:00:00", z.iso.time(), v.isoTimeSecond()],
  emoji: ["😀", z.emoji(), v.emoji()],
  duration: ["P1DT2H", z.iso.duration()],
  cidrv4: ["192.0.2.0/24", z.cidrv4()],
  cidrv6: ["2001:db8::/32", z.cidrv6()],
  hostname: ["example.com", z.hostname()],
};

/** Each row is `[schema, input of the field, output of the field]`. */
export const schemas = {
  // These definitions have `x-unenforced`.
  "zod-catch": [zod(z.number().min(0).catch(0)), "none", 0],
  "zod-preprocess": [zod(z.preprocess(Number, z.int())), "12", 12],
  "zod-coerce": [zod(z.coerce.number()), "12", 12],
  "zod-coerce-boolean": [zod(z.coerce.boolean()), 1, true],
  "valibot-fallback": [valibot(v.fallback(v.number(), 0)), "none", 0],

  // These definitions differ from the library's JSON Schema in other ways.
  "zod-ignore-case": [zod(z.string().regex(/^[a-z]{3}$/i)), "EUR", "EUR"],
  "zod-character-classes": [zod(z.string().regex(/^\w+\s\d.$/)), "row 1!", "row 1!"],
  "zod-trim": [zod(z.string().trim().length(3)), "EUR ", "EUR"],
  "zod-multiple-of": [zod(z.number().multipleOf(0.01)), 0.07, 0.07],
  "valibot-ignore-case": [valibot(v.pipe(v.string(), v.regex(/^[a-z]{3}$/i))), "EUR", "EUR"],
  "valibot-trim": [valibot(v.pipe(v.string(), v.trim(), v.length(3))), "EUR ", "EUR"],
  "arktype-min-length": [ark("string >= 2"), "😀", "😀"],
};

for (const [name, [text, zodFormat, valibotFormat, arkFormat]] of Object.entries(formats)) {
  schemas[`zod-${name}`] = [zod(zodFormat), text, text];
  if (valibotFormat) {
    schemas[`valibot-${name}`] = [valibot(v.pipe(v.string(), valibotFormat)), text, text];
  }
  if (arkFormat) {
    schemas[`arktype-${name}`] = [ark(arkFormat), text, text];
  }
}
