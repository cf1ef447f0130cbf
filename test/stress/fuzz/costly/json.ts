import { toStandardJsonSchema } from "@valibot/to-json-schema";
import { scope, type } from "arktype";
import * as v from "valibot";
import { z } from "zod";
import { json } from "../../../../src/schema/json/json.ts";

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

/**
 * Each shape has an invalid value, and the same schema in several libraries. A shape with many invalid members lists only
 * the libraries that do not collect an error for each of them.
 */
const shapes: Record<string, [value: () => unknown, ...schemas: object[]]> = {
  "wrong items": [
    () => ({ ids: filled(7) }),
    { properties: { ids: { items: string } } },
    z.object({ ids: z.array(z.string()) }),
  ],
  "wrong items after valid ones": [
    () => filled(7, 1_200_000).fill("", 0, 600_000),
    { items: string },
    z.array(z.string()),
  ],
  "short strings": [() => filled("", 1_200_000), { items: { minLength: 2 } }],
  "empty rows": [
    () => filled({}, 500_000),
    { items: { required: ["a", "b", "c"] } },
    z.array(z.object({ a: z.string(), b: z.string(), c: z.string() })),
  ],
  "wrong matrix": [() => filled(filled(7, 1_200), 1_200), { items: { items: string } }, z.array(z.array(z.string()))],
  "numeric strings in a table": [
    () => filled(filled("15", 200), 3_000),
    { items: { items: { type: "number" } } },
    z.array(z.array(z.number())),
  ],
  "unknown keys": [() => record(7), z.strictObject({}), valibot(v.strictObject({}))],
  "a long string": [
    () => ({ id: "x".repeat(4_000_000) }),
    { properties: { id: { type: "number" } } },
    z.object({ id: z.number() }),
    valibot(v.object({ id: v.number() })),
    type({ id: "'a' | 'b'" }),
  ],
  "a wrong leaf in a deep union": [() => nested(16, { equals: 5 }), filter, zodFilter, arkFilter],
  "a wrong leaf beside a date": [() => nested(16, { equals: 5, at: new Date(0) }), filter, zodFilter],
};
const libraryOf = (schema: object): string => Object(schema)["~standard"]?.vendor ?? "JSON Schema";

/** Invalid JSON values of up to 4 MiB, on send and on receipt. */
export const jsonInputs: Readonly<Record<string, () => Promise<() => unknown>>> = Object.fromEntries(
  Object.entries(shapes).flatMap(([shape, [createValue, ...schemas]]) =>
    schemas.flatMap((definition) =>
      ["encode", "decode"].map((side) => [
        `${libraryOf(definition)}, ${side}: ${shape}`,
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
