import { toStandardJsonSchema } from "@valibot/to-json-schema";
import { scope, type } from "arktype";
import * as v from "valibot";
import { z } from "zod";
import { json } from "../../../src/schema/json/json.ts";

const count = 1_500_000;
const keyCount = 250_000;
const filled = (item: unknown, length = count) => Array(length).fill(item);
const record = (member: unknown) => {
  const result: Record<string, unknown> = {};
  for (let i = 0; i < keyCount; i++) {
    result[`k${i.toString(36)}`] = member;
  }
  return result;
};
const nested = (levels: number, leaf: unknown): unknown =>
  levels ? { op: "and", args: [nested(levels - 1, leaf)] } : leaf;

const zodBranch = (op: string): z.ZodType =>
  z.object({
    op: z.literal(op),
    get args() {
      return z.array(zodFilter);
    },
  });
const zodFilter: z.ZodType = z.union([...["and", "or", "not"].map(zodBranch), z.object({ equals: z.string() })]);
const valibotFilter: v.GenericSchema = v.union([
  ...["and", "or", "not"].map((op) => v.object({ op: v.literal(op), args: v.array(v.lazy(() => valibotFilter)) })),
  v.object({ equals: v.string() }),
]);
const arkFilter = scope({
  and: { op: "'and'", args: "filter[]" },
  or: { op: "'or'", args: "filter[]" },
  filter: "and | or | leaf",
  leaf: { equals: "string" },
}).export().filter;
const branch = (op: string) => ({
  properties: { op: { const: op }, args: { items: { $ref: "#" } } },
  required: ["op"],
});
const filter = {
  anyOf: [...["and", "or", "not"].map(branch), { properties: { equals: { type: "string" } }, required: ["equals"] }],
};

const string = { type: "string" };
const valibot = toStandardJsonSchema;

/** Each shape has an invalid value, and the same schema in JSON Schema, Zod, Valibot and ArkType. */
const shapes: Record<string, [value: () => unknown, ...schemas: object[]]> = {
  "wrong items": [
    () => ({ ids: filled(7) }),
    { properties: { ids: { items: string } } },
    z.object({ ids: z.array(z.string()) }),
    valibot(v.object({ ids: v.array(v.string()) })),
    type({ ids: "string[]" }),
  ],
  "wrong items after valid ones": [
    () => filled(7, 1_200_000).fill("", 0, 600_000),
    { items: string },
    z.array(z.string()),
    valibot(v.array(v.string())),
    type("string[]"),
  ],
  "short strings": [
    () => filled("", 1_200_000),
    { items: { minLength: 2 } },
    z.array(z.string().min(2)),
    valibot(v.array(v.pipe(v.string(), v.minLength(2)))),
    type("(string >= 2)[]"),
  ],
  "empty rows": [
    () => filled({}, 500_000),
    { items: { required: ["a", "b", "c"] } },
    z.array(z.object({ a: z.string(), b: z.string(), c: z.string() })),
    valibot(v.array(v.object({ a: v.string(), b: v.string(), c: v.string() }))),
    type({ a: "string", b: "string", c: "string" }).array(),
  ],
  "wrong matrix": [
    () => filled(filled(7, 1_200), 1_200),
    { items: { items: string } },
    z.array(z.array(z.string())),
    valibot(v.array(v.array(v.string()))),
    type("string[][]"),
  ],
  "wrong record values": [
    () => record(7),
    { additionalProperties: string },
    z.record(z.string(), z.string()),
    valibot(v.record(v.string(), v.string())),
    type("Record<string, string>"),
  ],
  "unknown keys": [
    () => record(7),
    { additionalProperties: false },
    z.strictObject({}),
    valibot(v.strictObject({})),
    type({ "+": "reject", "a?": "string" }),
  ],
  "a long string": [
    () => ({ id: "x".repeat(4_000_000) }),
    { properties: { id: { type: "number" } } },
    z.object({ id: z.number() }),
    valibot(v.object({ id: v.number() })),
    type({ id: "'a' | 'b'" }),
  ],
  "a wrong leaf in a deep union": [
    () => nested(16, { equals: 5 }),
    filter,
    zodFilter,
    valibot(valibotFilter),
    arkFilter,
  ],
  "a wrong leaf beside a date": [() => nested(16, { equals: 5, at: new Date(0) }), filter, zodFilter],
};
const libraries = ["JSON Schema", "Zod", "Valibot", "ArkType"];

/** Invalid JSON values of up to 4 MiB, on send and on receipt. */
export const jsonInputs: Readonly<Record<string, () => Promise<() => unknown>>> = Object.fromEntries(
  Object.entries(shapes).flatMap(([shape, [createValue, ...schemas]]) =>
    schemas.flatMap((definition, index) =>
      ["encode", "decode"].map((side) => [
        `${libraries[index]}, ${side}: ${shape}`,
        async () => {
          const schema = json("costly", { schema: definition, validate: true });
          await schema.prepare?.();
          if (side === "encode") {
            const value = createValue();
            return () => schema.encode(value);
          }
          const bytes = new TextEncoder().encode(JSON.stringify(createValue()));
          return () => schema.decode?.(bytes);
        },
      ]),
    ),
  ),
);
