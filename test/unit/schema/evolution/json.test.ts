import { expect, test } from "vitest";
import { json } from "../../../../src/entries/main.ts";
import { findJsonIncompatibilities } from "../../../../src/schema/json/evolution.ts";

const faults = (reader: unknown, writer: unknown) =>
  findJsonIncompatibilities(JSON.stringify(reader), JSON.stringify(writer));
const object = (properties: object, overrides: object = {}) => ({ type: "object", properties, ...overrides });
const text = { type: "string" };
const node = (value: object) => ({
  $defs: { node: object({ value, next: { $ref: "#/$defs/node" } }) },
  $ref: "#/$defs/node",
});

test.each<[string, unknown, unknown, string[]]>([
  ["identical schemas", object({ a: text }), object({ a: text }), []],
  ["a new optional property", object({ a: text, b: text }), object({ a: text }), []],
  ["a removed property", object({}), object({ a: text }), []],
  ["a wider type", object({ a: { type: "number" } }), object({ a: { type: "integer" } }), []],
  [
    "a narrower type",
    object({ a: { type: "integer" } }),
    object({ a: { type: "number" } }),
    ["a: written as number, read as integer"],
  ],
  [
    "a changed type in a nested object",
    object({ a: object({ b: text }) }),
    object({ a: object({ b: { type: "boolean" } }) }),
    ["a.b: written as boolean, read as string"],
  ],
  [
    "a restricted array item type",
    { type: "array", items: text },
    { type: "array" },
    ["[]: written as anything, read as string"],
  ],
  [
    "a new required property",
    object({ a: text }, { required: ["a"] }),
    object({}),
    ["a: required by the reader, but may be missing"],
  ],
  [
    "newly forbidden additional properties",
    object({ a: text }, { additionalProperties: false }),
    object({ a: text, b: text }),
    [
      "b: allowed by the writer, but rejected by the reader",
      "the writer allows additional properties, but the reader rejects them",
    ],
  ],
  [
    "a changed additionalProperties type",
    { additionalProperties: text },
    { additionalProperties: { type: "null" } },
    ["*: written as null, read as string"],
  ],
  ["a removed enum value", { enum: ["a"] }, { enum: ["a", "b"] }, ['the writer allows "b", but the reader rejects it']],
  ["an added enum value", { enum: ["a", "b"] }, { const: "a" }, []],
  [
    "a new enum constraint",
    { enum: ["a", "b"] },
    text,
    ['the writer allows any value, but the reader requires "a" or "b"'],
  ],
  [
    "stricter limits",
    { minimum: 5, maxLength: 3, minLength: 0 },
    { minimum: 0 },
    ["written with minimum 0, read with minimum 5", "written with no maxLength, read with maxLength 3"],
  ],
  ["looser limits", { minimum: 0, maximum: 10 }, { exclusiveMinimum: 0, maximum: 9 }, []],
  [
    "a changed pattern",
    { pattern: "a" },
    { pattern: "b" },
    ['the reader has a "pattern" constraint that the writer may not satisfy'],
  ],
  ["a type that becomes nullable", { type: ["string", "null"] }, text, []],
  [
    "a type that is no longer nullable",
    text,
    { type: ["string", "null"] },
    ["written as string or null, read as string"],
  ],
  ["anyOf and an equivalent type array", { anyOf: [{ type: "null" }, text] }, { type: ["string", "null"] }, []],
  [
    "a changed type in the closest anyOf branch",
    { anyOf: [{ type: "null" }, object({ a: text })] },
    object({ a: { type: "null" } }),
    ["a: written as null, read as string"],
  ],
  [
    "a removed oneOf branch",
    { oneOf: [text] },
    { oneOf: [text, { type: "null" }] },
    ["written as null, read as string"],
  ],
  [
    "a required property added by allOf",
    { allOf: [object({ a: text }), { required: ["a"] }] },
    object({ a: text }),
    ["a: required by the reader, but may be missing"],
  ],
  ["recursive schemas", node({ type: "null" }), node(text), ["value: written as string, read as null"]],
  ["an external $ref", { $ref: "https://example.com/a" }, text, []],
  ["the false schema", false, true, ["written as anything, but rejected by the reader"]],
])("checks JSON Schema compatibility for %s", (_, reader, writer, expected) => {
  expect(faults(reader, writer)).toEqual(expected);
});

test("compares schemas with many anyOf keywords without taking exponential time", () => {
  const choice = { anyOf: Array.from({ length: 10 }, (_, i) => ({ const: i })) };
  const schema = { allOf: Array.from({ length: 30 }, () => choice) };
  expect(faults(schema, schema)).toEqual([]);
});

const draft = (n: number, schema: object) => ({ $schema: `http://json-schema.org/draft-0${n}/schema#`, ...schema });
const [integer, number] = [{ type: "integer" }, { type: "number" }];
const schemasWithRef = ($ref: string, name: object) =>
  [integer, number].map((schema) => ({ $id: "https://shop.example/a", $ref, $defs: { x: { ...name, ...schema } } }));

/** Pairs in which the second schema accepts a strict superset of the first. */
const widened: object[][] = [
  schemasWithRef("#x", { $anchor: "x" }),
  schemasWithRef("b", { $id: "b" }),
  schemasWithRef("https://shop.example/a#/$defs/x", {}),
  [{ exclusiveMinimum: 5 }, { minimum: 5 }],
  [draft(4, { maximum: 5, exclusiveMaximum: true }), draft(4, { maximum: 5 })],
  [{ prefixItems: [text, integer] }, { prefixItems: [text, number] }],
  [draft(7, { items: [text], additionalItems: false }), draft(7, { items: [text] })],
  [{ prefixItems: [text], unevaluatedItems: false }, { items: text }],
  [{ patternProperties: { "^a": integer } }, { patternProperties: { "^a": number } }],
  [{ patternProperties: { "^a": text }, additionalProperties: false }, { additionalProperties: text }],
  [{ allOf: [object({ a: text })], unevaluatedProperties: false }, object({ a: text })],
  [
    { unevaluatedProperties: false },
    { dependentSchemas: { a: object({ a: text }) }, unevaluatedProperties: false },
  ].map((schema) => ({ type: "object", ...schema })),
  [{ contains: integer }, { contains: number }],
  [{ contains: text, minContains: 2 }, { contains: text }],
  [{ contains: text, maxContains: 1 }, { contains: text }],
  [draft(7, { dependencies: { a: ["b", "c"] } }), { dependentRequired: { a: ["b"] } }],
  [{ required: ["b"] }, { dependentSchemas: { a: { required: ["b"] } } }],
  [draft(7, { format: "email" }), { format: "email" }],
  [{ allOf: [{ minimum: 5 }, { minimum: 1 }] }, { minimum: 4 }],
  [{ allOf: [object({ a: integer }), object({ a: number })] }, object({ a: number })],
  [{ enum: [1, 2] }, { ...integer, minimum: 1 }],
  [{ multipleOf: 10 }, { multipleOf: 5 }],
  [{ multipleOf: 0.3 }, { multipleOf: 0.1 }],
  [{ ...integer, exclusiveMinimum: 4 }, { minimum: 5 }],
  [{ ...text, maxLength: 2 }, draft(7, { $ref: "#/definitions/x", maxLength: 1, definitions: { x: text } })],
  [{ const: { a: 1, b: 2 } }, { enum: [{ b: 2, a: 1 }, null] }],
  [{ propertyNames: { maxLength: 1 } }, { propertyNames: { maxLength: 2 } }],
  [
    { if: text, else: integer },
    { if: text, else: number },
  ],
];

test.each(widened)("allows widening %j to %j, but not the reverse", (narrow, wide) => {
  expect([faults(wide, narrow), faults(narrow, narrow), faults(wide, wide)]).toEqual([[], [], []]);
  expect(faults(narrow, wide)).not.toEqual([]);
});

test("reports an incompatibility whenever a value is valid for the writer but invalid for the reader", {
  tags: "slow",
}, async () => {
  const primitives = [null, true, 1, 2.5, 4, 5, 10, "", "a", "abc"];
  const values = [...primitives, [], {}, ...primitives.flatMap((a) => [[a], ["a", a], { a }, { a, b: 2 }, { ab: a }])];
  const all = await Promise.all(
    widened.flat().map(async (schema) => {
      const { prepare, encode } = json("s", { schema });
      await prepare?.();
      const results = await Promise.allSettled(values.map(async (value) => encode(value)));
      return { schema, taken: values.filter((_, i) => results[i]?.status === "fulfilled") };
    }),
  );
  const missed = all.flatMap((reader) =>
    all
      .filter(
        ({ schema, taken }) =>
          faults(reader.schema, schema).length === 0 && taken.some((value) => !reader.taken.includes(value)),
      )
      .map(({ schema }) => [reader.schema, schema]),
  );
  expect(missed).toEqual([]);
});

test("compares a branch of a discriminated union only with the branch that has its discriminator", () => {
  const event = (kind: string, field: object) =>
    object({ kind: { const: kind }, a: field, b: field }, { required: ["kind"] });
  expect(faults({ oneOf: [event("x", text), event("y", { type: "number" })] }, event("y", text))).toEqual([
    "a: written as string, read as number",
    "b: written as string, read as number",
  ]);
});
