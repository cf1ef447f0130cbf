import { afterAll, beforeAll, expect, test } from "vitest";
import { type Fixture, record, startFixture } from "./registry.ts";

// The results are those of a real Danube 0.23.0.

type Row = [type: string, definition: unknown];

let fixture: Fixture;

beforeAll(async () => {
  fixture = await startFixture();
});
afterAll(() => fixture[Symbol.asyncDispose]());

function register(type: string, definition: unknown): Promise<string> {
  return fixture.register(crypto.randomUUID(), type, definition).then(
    () => "accepted",
    ({ message }: Error) => (/Invalid (Avro|JSON) schema/i.test(message) ? "rejected" : message),
  );
}

const field = (definition: object): Row => ["avro", record([{ name: "a", ...definition }])];
const patterns = (list: string) => list.split(" ").map((pattern): Row => ["json_schema", { pattern }]);
const draft = (number: number, definition: object): Row => [
  "json_schema",
  { $schema: `http://json-schema.org/draft-0${number}/schema#`, ...definition },
];
const decimal = { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 };
const renamed = { name: "a", type: "int", aliases: ["b"] };
const uuid = { type: "string", logicalType: "uuid" };

test.each<Row>([
  field({ type: ["null", decimal], default: null }),
  field({ type: [decimal, "string"], default: "0" }),
  field({ type: { ...decimal, scale: 10 }, default: "\u0000" }),
  field({ type: { type: "array", items: decimal }, default: [] }),
  field({ type: uuid, default: "123e4567-e89b-12d3-a456-426614174000" }),
  field({ type: { type: "long", logicalType: "timestamp-millis" }, default: 0 }),
  field({ type: ["string", uuid] }),
  field({ type: { type: "enum", name: "E", symbols: ["valueOf"] } }),
  field({ type: "array", items: "int" }),
  ["avro", record([{ name: "b", type: "int" }, renamed])],
  field({ type: "double", default: "NaN" }),
  field({ type: { type: "fixed", name: "F", size: 2 }, default: "" }),
  ...patterns(String.raw`[\w.-] [a-z-\d] []a] [^\[\]] [[:alpha:]] \{a} a++ \p{Greek} (?=a)[\b] (?<n>a)\1 [(]`),
  ["json_schema", { $defs: { unused: { $ref: "#/missing" } } }],
  ["json_schema", { $ref: "https://json-schema.org/draft/2020-12/schema" }],
  ["json_schema", { $ref: "#/$defs/a%20b", $defs: { "a b": {} } }],
  ["json_schema", { $defs: { unused: { pattern: "[^]", $ref: "#/$defs/a b" }, "a b": {} } }],
  ["json_schema", { properties: { examples: { type: "string" } }, default: { examples: "a" } }],
  draft(7, { properties: { a: { $id: "#/properties/a", deprecated: "use b" } } }),
  draft(7, { properties: { b: { $id: "#/properties/a" }, a: {} } }),
  draft(4, { examples: "a" }),
])("accepts the %s definition %j", async (type, definition) => {
  expect(await register(type, definition)).toBe("accepted");
});

test.each<Row>([
  field({ type: { type: "enum", name: "E", symbols: ["A"] }, default: "B" }),
  field({ type: record([{ name: "x", type: "int" }], { name: "Inner" }), default: {} }),
  ...patterns(String.raw`(a a) *a [z-a] a{2,1} ^{a}$ [\w-.] (?=a)[\w-.] \e`),
  ["json_schema", { properties: { a: { examples: "a" } } }],
  ["json_schema", { properties: { a: { $id: "#/properties/a" } } }],
  ["json_schema", { $ref: "#/$defs/Line Item", $defs: { "Line Item": {} } }],
  ["json_schema", { $ref: "#/$defs/used", $defs: { used: { $ref: "#/$defs/Größe" }, Größe: {} } }],
  ["json_schema", { dependentRequired: { a: "b" } }],
  field({ type: ["null", ["int"]] }),
  field({ type: "Missing" }),
  ["avro", record([renamed, { name: "b", type: "int" }])],
  field({ type: "record", fields: [] }),
  field({ name: "a-b", type: "int" }),
  field({ type: { type: "enum", name: "E", symbols: ["A"], default: "B" } }),
  ["json_schema", { $id: "My Order" }],
  draft(7, { definitions: { unused: { pattern: "(" } } }),
  draft(7, { examples: "a" }),
  draft(4, { required: [] }),
  draft(4, { minimum: 0, exclusiveMinimum: 0 }),
])("rejects the invalid %s definition %j", async (type, definition) => {
  expect(await register(type, definition)).toBe("rejected");
});

test.each<Row>([
  field({ type: decimal, default: "\u0000" }),
  field({ ...decimal, default: "\u0000" }),
  field({ type: [decimal, "null"], default: "\u0000" }),
  field({ type: { type: "array", items: decimal }, default: ["\u0000"] }),
  field({ type: uuid, default: "" }),
  ...patterns(String.raw`[^] ^[^[\]]+$ [\b] [^\0] \ud83d\ude00 (?<n>a)\k<n>`),
])("rejects the %s definition %j, although the specification allows it", async (type, definition) => {
  expect(await register(type, definition)).toBe("rejected");
});
