import { Code } from "@connectrpc/connect";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { type Fixture, failure, record, startFixture } from "./registry.ts";

// Expected values are the responses of a real Danube 0.15.1 to the same calls.

let fixture: Fixture;

beforeAll(async () => {
  fixture = await startFixture();
});
afterAll(() => fixture[Symbol.asyncDispose]());

const latest = async (subject: string) => {
  const { schemaDefinition, ...rest } = await fixture.registry.getLatestSchema({ subject });
  return { ...rest, definition: JSON.parse(new TextDecoder().decode(schemaDefinition)) as unknown };
};

test.each([
  ["bytes", "bytes", "bytes", "Bytes"],
  ["STRING", "string", "string", "String"],
  ["number", "number", "number", "Number"],
  ["int64", "number", "number", "Number"],
  ["int", "number", "number", "Number"],
  ["float", "number", "number", "Number"],
  ["Double", "number", "number", "Number"],
])("ignores the definition for the schema type %s", async (type, schemaType, fingerprint, definition) => {
  const subject = `type-${type}`;
  expect(await fixture.register(subject, type, "whatever")).toMatchObject({
    version: 1,
    isNewVersion: true,
    fingerprint,
  });
  expect(await latest(subject)).toMatchObject({ schemaType, fingerprint, definition, compatibilityMode: "backward" });
});

test("json: returns the definition exactly as registered", async () => {
  const raw_schema = '{ "type": "object", "properties": { "name": {"type": "string"} }, "required": ["name"] }';
  await fixture.register("json", "json", raw_schema);
  const { definition, ...rest } = await latest("json");
  expect(rest.schemaType).toBe("json_schema");
  expect(definition).toEqual({ JsonSchema: { raw_schema, fingerprint: rest.fingerprint } });
  expect(rest.fingerprint).toMatch(/^sha256:[0-9a-f]{64}$/);
});

test.each([
  ["json", "true", "b5bea41b6c623f7c09f1bf24dcae58ebab3c0cdd90ad966bc43a45b44867e12b"],
  ["json", '{"type":"string","type":"object"}', "a2c799262a3ce3c19ef5cdd983bf3d12b43ab3c426227091b909dcb7054738c0"],
  [
    "json",
    '{"properties": {"a": {"type": "integer"}}}',
    "3538687addd8b05d5d696a9e807efbe3b333aae41c75c337816d8215b7d1cade",
  ],
  [
    "json",
    '{ "minimum": 1.0, "maximum": 1e3, "multipleOf": 0.01 }',
    "c51908e4777af3ceebaf938733c90e19df009b61f5e751d78ee871f14caba286",
  ],
  ["protobuf", 'syntax = "proto3"; message A {}', "b8d7704624de4983405141642055ceacc96e2dd44d2f3f9fef0a9595674c45d9"],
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

test("wraps Avro and Protobuf definitions like the real broker", async () => {
  const avro = await fixture.register("avro", "avro", record([{ name: "a", type: "int" }]));
  const raw_schema = '{"type":"record","name":"User","fields":[{"name":"a","type":"int"}]}';
  const { fingerprint } = avro as unknown as { fingerprint: string };
  expect((await latest("avro")).definition).toEqual({ Avro: { raw_schema, fingerprint } });
  await fixture.register("proto", "Proto", "not a proto file, which nobody looks at");
  const proto = await latest("proto");
  expect(proto.definition).toEqual({
    Protobuf: {
      raw_proto: "not a proto file, which nobody looks at",
      message_name: "DefaultMessage",
      fingerprint: proto.fingerprint,
    },
  });
});

test.each([
  ["jsonschema", "{}"],
  ["", "{}"],
])("rejects the schema type %j", async (type, definition) => {
  const reason = `Failed to register schema: Unknown schema type: ${type}`;
  expect(await failure(fixture.register("refused", type, definition))).toEqual([Code.Internal, reason]);
});

// Only the prefix is compared. The rest comes from JSON.parse, avsc and others, and differs on a real broker.
test.each([
  ["json", "", "Invalid JSON in schema"],
  ["json", '{"a":\n 1,}', "Invalid JSON in schema"],
  ["json", '{"a":1} x', "Invalid JSON in schema"],
  ["json", "hello", "Invalid JSON in schema"],
  ["json", "5", "Invalid JSON Schema"],
  ["json", { properties: { a: { type: "strin" } } }, "Invalid JSON Schema"],
  ["json", { type: [] }, "Invalid JSON Schema"],
  ["json", { required: "name" }, "Invalid JSON Schema"],
  ["json", { required: ["a", "a"] }, "Invalid JSON Schema"],
  ["json", { allOf: [] }, "Invalid JSON Schema"],
  ["json", { anyOf: [{}, { items: 5 }] }, "Invalid JSON Schema"],
  ["json", { minLength: -1 }, "Invalid JSON Schema"],
  ["json", { maximum: 1, exclusiveMaximum: true }, "Invalid JSON Schema"],
  ["json", { items: [{}] }, "Invalid JSON Schema"],
  ["json", { pattern: "[" }, "Invalid JSON Schema"],
  ["json", { patternProperties: { "[": {} } }, "Invalid JSON Schema"],
  ["json", { $ref: "#/nope" }, "Invalid JSON Schema"],
  ["json", { $schema: "http://example.com/x" }, "Invalid JSON Schema: Unknown meta-schema: 'http://example.com/x'"],
  ["json", { $schema: "json-schema.org/draft-07/schema" }, "Invalid JSON Schema: Unknown meta-schema"],
  ["json", new Uint8Array([0x7b, 0xff]), "Invalid UTF-8 in JSON schema"],
  ["avro", new Uint8Array([0xe2, 0x82]), "Invalid UTF-8 in Avro schema"],
  ["proto", new Uint8Array([0xff]), "Invalid UTF-8 in Protobuf schema"],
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
  const prefix = `Failed to register schema: ${reason}`;
  expect([code, message.slice(0, prefix.length)]).toEqual([Code.Internal, prefix]);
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
])("accepts a JSON Schema with %s", async (label, definition) => {
  await fixture.register(`takes ${label}`, "json", definition);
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
])("accepts an Avro schema with %s", async (label, definition) => {
  await fixture.register(`takes ${label}`, "avro", definition);
});

// A real broker resets the call instead.
test("rejects an invalid Avro name", async () => {
  const definition = { type: "record", name: "a-b", fields: [] };
  const [code, message] = await failure(fixture.register("avsc", "avro", definition));
  expect([code, message]).toEqual([
    Code.Internal,
    expect.stringMatching(/^Failed to register schema: Invalid Avro schema: /),
  ]);
});

test.each([
  ["avsc", "avro", '"string"'],
  ["@cfworker/json-schema", "json", '{"type":"object"}'],
])("reports the missing package %s", async (name, type, definition) => {
  vi.resetModules();
  vi.doMock(name, () => {
    throw new Error("not installed");
  });
  try {
    const { parseSchema } = await import("../../../src/testing/schema/definitions.ts");
    // This is the definition that json() registers without a schema.
    await parseSchema("json", new TextEncoder().encode("{}"), "0.15.1");
    const parsing = parseSchema(type, new TextEncoder().encode(definition), "0.15.1");
    await expect(parsing).rejects.toThrow(`the embedded broker requires the package ${name} for this schema`);
  } finally {
    vi.doUnmock(name);
  }
});
