import { Code } from "@connectrpc/connect";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { openReader } from "../../../src/entries/testing.ts";
import { type Fixture, failure, integer, object, record, type Send, startFixture, text } from "./registry.ts";

// The results and messages are those of a real Danube 0.23.0, except for the details of errors in UTF-8 and JSON.

let fixture: Fixture;
let count = 0;

beforeAll(async () => {
  fixture = await startFixture();
});
afterAll(() => fixture[Symbol.asyncDispose]());

interface ValidatedTopic {
  topic: string;
  subject: string;
  schemaId: bigint;
  send(payload: string | Uint8Array, version?: number): Promise<unknown>;
  /** Returns the error message for a rejected payload, without the common prefix. */
  rejectionOf(payload: string | Uint8Array, version?: number): Promise<string>;
}

/** Creates a topic with payload validation enabled. */
async function checked(type: string, definition: unknown): Promise<ValidatedTopic> {
  const [topic, subject] = [`/default/topic-${count}`, `subject-${count++}`];
  const { schemaId } = await fixture.register(subject, type, definition);
  const publish: Send = await fixture.produce(topic);
  const settings = {
    topicName: topic,
    schemaSubject: subject,
    validationPolicy: "enforce",
    enablePayloadValidation: true,
  };
  await fixture.registry.configureTopicSchema(settings);
  const send = (payload: string | Uint8Array, version = 1) => publish(payload, schemaId, version);
  return {
    topic,
    subject,
    schemaId,
    send,
    async rejectionOf(payload, version) {
      const [code, reason] = await failure(send(payload, version));
      const prefix = "schema validation failed: ";
      expect([code, reason.slice(0, prefix.length)]).toEqual([Code.InvalidArgument, prefix]);
      return reason.slice(prefix.length);
    },
  };
}

test("bytes: accepts any payload", async () => {
  const { send } = await checked("bytes", "");
  await send(new Uint8Array([0xff, 0]));
});

test("string: requires valid UTF-8", async () => {
  const { send, rejectionOf } = await checked("string", "");
  await send("żółw");
  for (const bytes of [
    [0x61, 0xff],
    [0x61, 0xe2, 0x82],
    [0xed, 0xa0, 0x80],
  ]) {
    expect(await rejectionOf(new Uint8Array(bytes))).toMatch(/^invalid UTF-8 string: /);
  }
});

describe("number", () => {
  test.each(["42", "-0", "+1", ".5", "5.", "007", "1e+21", "1E5", "1e-400"])("accepts %j", async (payload) => {
    await (await checked("number", "")).send(payload);
  });

  test.each([
    ...["", " 1", "1\n"].map((payload) => [payload, ": empty or surrounded by whitespace"]),
    ...[".", "1e", "0x10", "21,5", "1_0", "\0\0\0\0"].map((payload) => [payload, ""]),
    ...["NaN", "-inf", "Infinity", "1e400"].map((payload) => [payload, ": must be finite"]),
  ])("rejects %j", async (payload, reason) => {
    const { rejectionOf } = await checked("number", "");
    expect(await rejectionOf(payload)).toBe(`invalid number '${payload}'${reason}`);
  });
});

test("validates each message against its own version, even a soft-deleted one", async () => {
  const { subject, send, rejectionOf } = await checked("avro", '"float"');
  await fixture.register(subject, "avro", '"double"');
  await fixture.registry.deleteSchemaVersion({ subject, version: 1 });
  await send("1234", 1);
  await send("12345678", 2);
  expect(await rejectionOf("12345678", 1)).toBe("invalid Avro datum: 4 trailing bytes after the record");
});

test("keeps validating with a permanently deleted version, even if its number is reused", async () => {
  const { subject, send, rejectionOf } = await checked("avro", '"int"');
  await fixture.register(subject, "avro", '"float"');
  await send("1234", 2);
  await fixture.registry.deleteSchemaVersion({ subject, version: 2, permanent: true });
  expect(await fixture.register(subject, "avro", '"double"')).toMatchObject({ version: 2 });
  expect(await rejectionOf("12345678", 2)).toBe("invalid Avro datum: 4 trailing bytes after the record");
});

describe("json", () => {
  const rules = object(
    {
      name: text,
      age: { ...integer, minimum: 0, maximum: 150 },
      kind: { enum: ["A", "B"] },
      list: { type: "array", items: text, maxItems: 2 },
      code: { type: "string", minLength: 2, maxLength: 3, pattern: "^a" },
      inner: object({ x: integer }, ["x"]),
      maybe: { type: ["string", "null"] },
      any: { anyOf: [text, integer] },
      one: { oneOf: [{ type: "number" }, integer] },
      not: { not: text },
      email: { type: "string", format: "email" },
      strict: { type: "object", properties: {}, additionalProperties: false },
      ref: { $ref: "#/properties/age" },
    },
    ["name"],
  );

  test.each(['{"name":"x"}', ' {"name":"x","age":1.0,"email":"formats are remarks"} '])(
    "accepts %s",
    async (payload) => {
      const { send } = await checked("json_schema", rules);
      await send(payload);
    },
  );

  test.each<[payload: string | Uint8Array, where?: string]>([
    [""],
    ['{"name":"x"} y'],
    [new Uint8Array([0x22, 0xff, 0x22])],
    ["{}", "#"],
    ["5", "#"],
    ['{"name":"x","age":-1}', "#/age"],
    ['{"name":"x","age":1.5}', "#/age"],
    ['{"name":"x","ref":151}', "#/ref"],
    ['{"name":"x","kind":"C"}', "#/kind"],
    ['{"name":"x","list":["a",5,{"b":1, "a":2}]}', "#/list"],
    ['{"name":"x","code":"b"}', "#/code"],
    ['{"name":"x","inner":{}}', "#/inner"],
    ['{"name":"x","maybe":5}', "#/maybe"],
    ['{"name":"x","any":true}', "#/any"],
    ['{"name":"x","one":1}', "#/one"],
    ['{"name":"x","not":"y"}', "#/not"],
    ['{"name":"x","strict":{"z":1,"y":2}}', "#/strict/z"],
    ['{"age":"x"}', "#"],
  ])("rejects %s", async (payload, path) => {
    const { rejectionOf } = await checked("json_schema", rules);
    const prefix = path === undefined ? "Invalid JSON data: " : `JSON Schema validation failed: ${path}: `;
    expect(await rejectionOf(payload)).toContain(prefix);
  });

  // A real broker validates the payload.
  test("reports a pattern that JavaScript cannot express", async () => {
    const { rejectionOf } = await checked("json_schema", { pattern: "a++" });
    expect(await rejectionOf('"a"')).toContain("the embedded broker cannot validate payloads of this schema");
  });

  test('validates the "format" keyword in older JSON Schema drafts', async () => {
    const $schema = "http://json-schema.org/draft-07/schema#";
    const { send, rejectionOf } = await checked("json_schema", { $schema, format: "email" });
    await send('"a@b.c"');
    expect(await rejectionOf('"x"')).toMatch(/^JSON Schema validation failed: /);
  });
});

describe("avro", () => {
  const fields = (...types: unknown[]) => record(types.map((type, i) => ({ name: `f${i}`, type })));
  const ints = { type: "array", items: "int" };
  const flags = { type: "map", values: "boolean" };
  const status = { type: "enum", name: "Status", symbols: ["A", "B"] };
  const uuid = { type: "string", logicalType: "uuid" };
  const bigDecimal = { type: "bytes", logicalType: "big-decimal" };
  const money = { type: "fixed", name: "Money", size: 1, logicalType: "decimal", precision: 2 };
  const end = "failed to fill whole buffer";

  test.each<[type: unknown, hex: string]>([
    [fields("null", "boolean", "float", "bytes", "string"), "01 00000000 02ff 0261"],
    [fields("long"), "ffffffffffffffffff01"],
    [fields(status, "Status"), "00 02"],
    [fields(["null", "User"]), "02 02 00"],
    [fields({ type: "fixed", name: "F", size: 2 }), "0102"],
    [fields({ type: "bytes", logicalType: "decimal", precision: 9 }), "0201"],
    [uuid, `48${Buffer.from("123e4567-e89b-12d3-a456-426614174000").toString("hex")}`],
    [bigDecimal, "06 0201 04"],
    [ints, "04 0204 01 02 06 00"],
    [{ type: "array", items: "null" }, "d00f 00"],
    [flags, "02 0261 01 00"],
    // These datums are truncated.
    [fields("int", "boolean"), "02"],
    [fields("int", ["int", "null"]), "02"],
    [fields("string"), "0a61"],
  ])("accepts for %j the bytes %s", async (type, hex) => {
    await (await checked("avro", type)).send(Buffer.from(hex.replaceAll(" ", ""), "hex"));
  });

  test.each<[type: unknown, hex: string, reason: string]>([
    [fields("int"), "4f626a01", "3 trailing bytes after the record"],
    [fields("int"), "", `Failed to read bytes for decoding variable length integer: ${end}`],
    [
      fields("int"),
      "8080808010",
      "Decoded integer out of range for i32: 2147483648: number too large to fit in target type",
    ],
    [fields("long"), "ffffffffffffffffffff01", "Overflow when decoding integer value"],
    [fields("double"), "00000000", `Failed to read double: ${end}`],
    [fields("boolean"), "02", "Invalid u8 for bool: 2"],
    [fields("bytes"), "0a61", `Failed to read bytes: ${end}`],
    [fields("bytes"), "01", "Cannot convert i64 to usize: -1"],
    [fields("bytes"), "8280808004", "Unable to allocate 536870913 bytes (maximum allowed: 536870912)"],
    [fields("string"), "02ff", "Invalid utf-8 string"],
    [fields(["null", "int"]), "04", "Union index 2 out of bounds: 2"],
    [status, "04", "Enum value index 2 is out of bounds 2"],
    [flags, "020a61", "Map key is not a string; key type is Null"],
    [uuid, "0261", "Failed to convert &str to UUID"],
    [fields(bigDecimal, "int"), "04020104", "Unreadable big decimal scale"],
    // These datums are valid.
    [fields(money, "Money"), "0102", "Unresolved schema reference: Money"],
    [fields({ type: "fixed", name: "Id", size: 16, logicalType: "uuid" }), "7e".repeat(16), "Failed to read bytes"],
    [fields(status, status), "0000", "Two named schema defined for same fullname: Status."],
  ])("rejects for %j the bytes %s", async (type, hex, reason) => {
    const { rejectionOf } = await checked("avro", type);
    expect(await rejectionOf(Buffer.from(hex, "hex"))).toContain(`invalid Avro datum: ${reason}`);
  });
});

test("delivers the schema ID and version to readers", async () => {
  const { topic, send, schemaId } = await checked("string", "");
  const reader = await openReader({ brokers: fixture.broker.urls }, topic);
  await send("hello", 1);
  expect(await reader.take(1)).toMatchObject([{ text: "hello", schemaId, schemaVersion: 1 }]);
  reader.close();
});
