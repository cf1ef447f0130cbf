import { Code } from "@connectrpc/connect";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { type Fixture, failure, record, startFixture } from "./registry.ts";

// Expected values are the responses of a real Danube 0.23.0 to the same calls.

let fixture: Fixture;

beforeAll(async () => {
  fixture = await startFixture();
});
afterAll(() => fixture[Symbol.asyncDispose]());

const latest = async (subject: string) => {
  const { schemaDefinition, ...rest } = await fixture.registry.getLatestSchema({ subject });
  return { ...rest, definition: new TextDecoder().decode(schemaDefinition) };
};

test.each(["bytes", "string", "number"])("the primitive type %s has no definition", async (type) => {
  expect(await failure(fixture.register(type, type, "{}"))).toEqual([
    Code.InvalidArgument,
    `a ${type} schema takes no definition; send it empty`,
  ]);
  expect(await fixture.register(type, type)).toMatchObject({ version: 1, isNewVersion: true, fingerprint: type });
  expect(await latest(type)).toMatchObject({ schemaType: type, definition: "", compatibilityMode: "backward" });
});

test.each([
  ["json_schema", '{ "type": "object",\n "required": ["name"] }'],
  ["avro", '{ "type": "int" } '],
])("returns a definition of the type %s exactly as registered", async (schemaType, definition) => {
  await fixture.register(schemaType, schemaType, definition);
  expect(await latest(schemaType)).toMatchObject({ schemaType, definition });
});

test("limits a definition to 256 KiB", async () => {
  await fixture.register("large", "avro", '"int"'.padEnd(262_144));
  expect(await failure(fixture.register("large", "avro", '"int"'.padEnd(262_145)))).toEqual([
    Code.InvalidArgument,
    "schema definition is 262145 bytes; the limit is 262144 bytes",
  ]);
});

test.each([
  ["json_schema", "true", "b5bea41b6c623f7c09f1bf24dcae58ebab3c0cdd90ad966bc43a45b44867e12b"],
  [
    "json_schema",
    '{"type":"string","type":"object"}',
    "a2c799262a3ce3c19ef5cdd983bf3d12b43ab3c426227091b909dcb7054738c0",
  ],
  [
    "json_schema",
    '{"properties": {"a": {"type": "integer"}}}',
    "3538687addd8b05d5d696a9e807efbe3b333aae41c75c337816d8215b7d1cade",
  ],
  [
    "json_schema",
    '{ "minimum": 1.0, "maximum": 1e3, "multipleOf": 0.01 }',
    "c51908e4777af3ceebaf938733c90e19df009b61f5e751d78ee871f14caba286",
  ],
])("matches the real broker's fingerprint for %s %o", async (type, definition, hash) => {
  const registered = await fixture.register(`hash-${hash}`, type, definition);
  expect(registered).toMatchObject({ fingerprint: `sha256:${hash}` });
});

test("avro: the fingerprint does not depend on whitespace or property order", async () => {
  const schema = record([{ name: "a", type: "int" }]);
  const { fingerprint } = (await fixture.register("layout", "avro", schema)) as unknown as { fingerprint: string };
  expect(fingerprint).toMatch(/^sha256:[0-9a-f]{64}$/);
  const spaced = '{ "fields": [{"type": "int",\n "name": "a"}], "name": "User", "type": "record" }';
  expect(await fixture.register("layout", "avro", spaced)).toMatchObject({
    version: 1,
    isNewVersion: false,
    fingerprint,
  });
  const result = await fixture.register("layout", "avro", { ...schema, doc: "of users" });
  expect(result).toMatchObject({ version: 2, isNewVersion: true });
});

test.each(["protobuf", "json", "JSON_SCHEMA", "int64", ""])("rejects the schema type %j", async (type) => {
  const reason = `unsupported schema type '${type}'; use json_schema, avro, string, number, or bytes`;
  expect(await failure(fixture.register("refused", type, "{}"))).toEqual([Code.InvalidArgument, reason]);
});

// Only the prefix is compared. The rest comes from JSON.parse and our own checks, and differs on a real broker.
test.each([
  ["json_schema", "", "Invalid JSON in schema"],
  ["json_schema", '{"a":\n 1,}', "Invalid JSON in schema"],
  ["json_schema", '{"a":1} x', "Invalid JSON in schema"],
  ["json_schema", "hello", "Invalid JSON in schema"],
  ["json_schema", "5", "Invalid JSON Schema"],
  ["json_schema", { properties: { a: { type: "strin" } } }, "Invalid JSON Schema"],
  ["json_schema", { type: [] }, "Invalid JSON Schema"],
  ["json_schema", { required: "name" }, "Invalid JSON Schema"],
  ["json_schema", { required: ["a", "a"] }, "Invalid JSON Schema"],
  ["json_schema", { allOf: [] }, "Invalid JSON Schema"],
  ["json_schema", { anyOf: [{}, { items: 5 }] }, "Invalid JSON Schema"],
  ["json_schema", { minLength: -1 }, "Invalid JSON Schema"],
  ["json_schema", { maximum: 1, exclusiveMaximum: true }, "Invalid JSON Schema"],
  ["json_schema", { items: [{}] }, "Invalid JSON Schema"],
  ["json_schema", { pattern: "[" }, "Invalid JSON Schema"],
  ["json_schema", { patternProperties: { "[": {} } }, "Invalid JSON Schema"],
  ["json_schema", { $ref: "#/nope" }, "Invalid JSON Schema"],
  [
    "json_schema",
    { $schema: "http://example.com/x" },
    "Invalid JSON Schema: Unknown meta-schema: 'http://example.com/x'",
  ],
  ["json_schema", { $schema: "json-schema.org/draft-07/schema" }, "Invalid JSON Schema: Unknown meta-schema"],
  ["json_schema", new Uint8Array([0x7b, 0xff]), "Invalid UTF-8 in JSON schema"],
  ["avro", new Uint8Array([0xe2, 0x82]), "Invalid UTF-8 in Avro schema"],
  ["avro", "string", "Invalid Avro schema"],
  ["avro", "5", "Invalid Avro schema"],
  ["avro", "{}", "Invalid Avro schema"],
  ["avro", { type: "invalid_type", name: "User" }, "Invalid Avro schema"],
  ["avro", { type: "record", name: "User" }, "Invalid Avro schema"],
  ["avro", { type: "record", fields: [] }, "Invalid Avro schema"],
  [
    "avro",
    record([
      { name: "a", type: "int" },
      { name: "a", type: "int" },
    ]),
    "Invalid Avro schema",
  ],
  ["avro", record([{ name: "a", type: "int", default: "x" }]), "Invalid Avro schema"],
  ["avro", record([{ name: "a", type: "long", default: "x" }]), "Invalid Avro schema"],
  ["avro", record([{ name: "a", type: ["int", "string"], default: null }]), "Invalid Avro schema"],
  ["avro", record([{ name: "a", type: ["int", "int"] }]), "Invalid Avro schema"],
  ["avro", { type: "enum", name: "E", symbols: ["A", "A"] }, "Invalid Avro schema"],
  ["avro", { type: "fixed", name: "F" }, "Invalid Avro schema"],
  ["avro", { type: "array" }, "Invalid Avro schema"],
])("rejects the %s definition %o", async (type, definition, reason) => {
  const [code, message] = await failure(fixture.register("refused", type, definition));
  expect([code, message.slice(0, reason.length)]).toEqual([Code.InvalidArgument, reason]);
});

test.each([
  [
    "draft 4 exclusive limits",
    { $schema: "http://json-schema.org/draft-04/schema#", maximum: 1, exclusiveMaximum: true },
  ],
  ["draft 7 tuple items", { $schema: "http://json-schema.org/draft-07/schema#", items: [{ type: "string" }] }],
  ["draft 6", { $schema: "http://json-schema.org/draft-06/schema#" }],
  ["2019-09", { $schema: "https://json-schema.org/draft/2019-09/schema", properties: { format: { type: "string" } } }],
  ["references", { $ref: "#/$defs/a~1b", $defs: { "a/b": { items: { $ref: "#" } } } }],
  ["unknown keywords named after Object.prototype members", { constructor: 5, toString: "x" }],
])("accepts a JSON Schema with %s", async (_label, definition) => {
  await fixture.register(crypto.randomUUID(), "json_schema", definition);
});

test.each([
  ["a default that matches a later union branch", record([{ name: "a", type: ["int", "null"], default: null }])],
  ["a nested type object", { type: { type: "array", items: { type: "string" } } }],
  [
    "a named type reference in object form",
    record([
      { name: "a", type: { type: "enum", name: "E", symbols: ["A"] } },
      { name: "b", type: { type: "E" } },
    ]),
  ],
])("accepts an Avro schema with %s", async (_label, definition) => {
  await fixture.register(crypto.randomUUID(), "avro", definition);
});

// A real broker resets the call instead.
test("rejects an invalid Avro name", async () => {
  const definition = { type: "record", name: "a-b", fields: [] };
  const [code, message] = await failure(fixture.register("refused", "avro", definition));
  expect([code, message]).toEqual([Code.InvalidArgument, expect.stringMatching(/^Invalid Avro schema: /)]);
});

test("reports that the validator package is missing", async () => {
  const name = "@cfworker/json-schema";
  vi.resetModules();
  vi.doMock(name, () => {
    throw new Error("not installed");
  });
  try {
    const { parseSchema } = await import("../../../src/testing/schema/definitions.ts");
    // This is the definition that json() registers without a schema.
    await parseSchema("json_schema", new TextEncoder().encode("{}"));
    const parsing = parseSchema("json_schema", new TextEncoder().encode('{"type":"object"}'));
    await expect(parsing).rejects.toThrow(`the embedded broker requires the package ${name} for this schema`);
  } finally {
    vi.doUnmock(name);
  }
});
