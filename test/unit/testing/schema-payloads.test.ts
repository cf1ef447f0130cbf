import { deflateRawSync } from "node:zlib";
import { Code } from "@connectrpc/connect";
import avsc from "avsc";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { openReader } from "../../../src/entries/testing.ts";
import { createAvroValidator } from "../../../src/testing/schema/avro.ts";
import type { Json } from "../../../src/testing/schema/json.ts";
import { type Fixture, failure, integer, object, record, type Send, startFixture, text } from "./registry.ts";

// The rejected payloads and the error prefixes match a real Danube 0.15.1. The rest of each error message comes from
// JSON.parse, avsc or @cfworker/json-schema.

let fixture: Fixture;
let count = 0;

beforeAll(async () => {
  fixture = await startFixture();
});
afterAll(() => fixture[Symbol.asyncDispose]());

interface ValidatedTopic {
  topic: string;
  schemaId: bigint;
  send(payload: string | Uint8Array, version?: number): Promise<unknown>;
  /** Returns the error message for a rejected payload, without the common prefix. */
  rejectionOf(payload: string | Uint8Array, version?: number): Promise<string>;
}

/** Creates a topic with payload validation enabled. */
async function checked(type: string, definition: unknown, validationPolicy = "enforce"): Promise<ValidatedTopic> {
  const [topic, subject] = [`/default/topic-${count}`, `subject-${count++}`];
  const { schemaId } = await fixture.register(subject, type, definition);
  const publish: Send = await fixture.produce(topic);
  const settings = { topicName: topic, schemaSubject: subject, validationPolicy, enablePayloadValidation: true };
  await fixture.registry.configureTopicSchema(settings);
  const send = (payload: string | Uint8Array, version = 1) => publish(payload, schemaId, version);
  return {
    topic,
    schemaId,
    send,
    async rejectionOf(payload, version) {
      const [code, reason] = await failure(send(payload, version));
      const prefix = "Unable to publish the message: ";
      expect([code, reason.slice(0, prefix.length)]).toEqual([Code.PermissionDenied, prefix]);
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
    expect(await rejectionOf(new Uint8Array(bytes))).toMatch(/^Payload validation failed: Invalid UTF-8 string: /);
  }
});

test("number: requires a payload of 4 or 8 bytes", async () => {
  const { send, rejectionOf } = await checked("number", "");
  await send(new Uint8Array(4));
  await send(new Uint8Array(8));
  const reason = "Payload validation failed: Invalid number: expected 4 or 8 bytes, got ";
  expect(await rejectionOf("")).toBe(`${reason}0`);
  expect(await rejectionOf("12345")).toBe(`${reason}5`);
});

test("validates later messages against the schema version that the first message used", async () => {
  const { send, rejectionOf } = await checked("json", object({ name: text }, ["name"]));
  const reason = /^Schema version not found: subject-\d+\/9 - Schema version 9 not found for subject: subject-\d+$/;
  expect(await rejectionOf('{"name":"x"}', 9)).toMatch(reason);
  expect(await rejectionOf('{"name":"x"}', 1)).toMatch(reason);
  const other = await checked("json", object({ name: text }, ["name"]));
  await other.send('{"name":"x"}', 1);
  await other.send('{"name":"x"}', 9);
  expect(await send("{}").catch(() => "refused")).toBe("refused");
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
      const { send } = await checked("json", rules);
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
    const { rejectionOf } = await checked("json", rules);
    const prefix = path === undefined ? "Invalid JSON data: " : `JSON Schema validation failed: ${path}: `;
    expect(await rejectionOf(payload)).toContain(`Payload validation failed: ${prefix}`);
  });

  // A real broker validates the payload.
  test("reports a pattern that JavaScript cannot express", async () => {
    const { rejectionOf } = await checked("json", { pattern: "a++" });
    expect(await rejectionOf('"a"')).toContain("the embedded broker cannot validate payloads of this schema");
  });

  test('validates the "format" keyword in older JSON Schema drafts', async () => {
    const $schema = "http://json-schema.org/draft-07/schema#";
    const { send, rejectionOf } = await checked("json", { $schema, format: "email" });
    await send('"a@b.c"');
    expect(await rejectionOf('"x"')).toMatch(/^Payload validation failed: JSON Schema validation failed: /);
  });
});

describe("avro", () => {
  const writer = record([{ name: "a", type: "string" }]);
  const reader = record([
    { name: "a", type: "string" },
    { name: "b", type: "long", default: 0 },
  ]);
  const datum = avsc.Type.forSchema(writer as never).toBuffer({ a: "hello" });
  const reason = /^Payload validation failed: Avro validation failed: /;
  const long = (value: number) => avsc.Type.forSchema("long").toBuffer(value);

  function file(schema: unknown, data: Buffer | undefined, { codec = "null", marker = 7, count = 1 } = {}): Uint8Array {
    const metadata = { "avro.schema": Buffer.from(JSON.stringify(schema)), "avro.codec": Buffer.from(codec) };
    const header = avsc.Type.forSchema({ type: "map", values: "bytes" }).toBuffer(metadata);
    const block = data ? [long(count), long(data.length), data, Buffer.alloc(16, marker)] : [];
    return Buffer.concat([Buffer.from("Obj\x01", "latin1"), header, Buffer.alloc(16, 7), ...block]);
  }

  test("accepts object container files", async () => {
    const { send } = await checked("avro", reader);
    await send(file(writer, datum));
    await send(file(writer, deflateRawSync(datum), { codec: "deflate" }));
    const fullSchema = { type: "record", name: "User", fields: reader["fields"] };
    // A long beyond the safe integer range.
    const big = Buffer.from([2, 0x78, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1]);
    await send(file(fullSchema, big));
    // The writer's record name is ignored.
    await send(file({ ...writer, name: "Other" }, datum));
    // Only the first of several records is validated.
    await send(file(writer, Buffer.concat([datum, Buffer.from([0xff])]), { count: 2 }));
  });

  test("accepts a different writer schema if the value matches the registered schema", async () => {
    const { send, rejectionOf } = await checked("avro", record([{ name: "a", type: "string" }]));
    const wider = record([{ name: "a", type: ["null", "string"] }]);
    await send(file(wider, Buffer.concat([Buffer.from([2]), datum])));
    expect(await rejectionOf(file(wider, Buffer.from([0])))).toMatch(reason);
    const numbers = await checked("avro", record([{ name: "a", type: "double" }]));
    await numbers.send(file(record([{ name: "a", type: "long" }]), long(3)));
    await numbers.send(file(record([{ name: "a", type: "int" }]), long(3)));
  });

  const decimal = { type: "bytes", logicalType: "decimal", precision: 9 };
  const status = { type: "enum", name: "shop.Status", symbols: ["A"] };

  test.each<[written: unknown, value: unknown, registered: unknown, isAccepted: boolean]>([
    ["bytes", Buffer.from("a"), "string", true],
    ["bytes", Buffer.from([0xff]), "string", false],
    ["string", "a", "bytes", true],
    ["int", 1, ["int", "long"], true],
    ["double", 1, "int", false],
    [["null", status], "A", status, true],
    [status, "A", "string", false],
    ["string", "a", { type: "string", logicalType: "uuid" }, false],
    [{ type: "int", logicalType: "date" }, 1, "int", false],
    [decimal, Buffer.alloc(4), decimal, true],
    [decimal, Buffer.alloc(1), decimal, false],
  ])("converts another version's %j value %j to %j: %s", async (written, value, registered, isAccepted) => {
    const { send, rejectionOf } = await checked("avro", record([{ name: "a", type: registered }]));
    const next = record([
      { name: "a", type: written },
      { name: "b", type: "int" },
    ]);
    const payload = file(next, avsc.Type.forSchema(next as never).toBuffer({ a: value, b: 0 }));
    await (isAccepted ? send(payload) : expect(rejectionOf(payload)).resolves.toMatch(reason));
  });

  test("fills a missing field only with a default of the union's first branch", async () => {
    const withUnion = (type: string[]) => checked("avro", record([{ name: "b", type, default: null }]));
    await (await withUnion(["null", "string"])).send(file(writer, datum));
    expect(await (await withUnion(["string", "null"])).rejectionOf(file(writer, datum))).toMatch(reason);
  });

  test("does not apply the strict conversions of 0.15 to later versions", () => {
    const price = { name: "a", type: decimal };
    const payload = file(record([price]), Buffer.from([2, 1]));
    const registered = record([price, { name: "b", type: ["string", "null"], default: null }]) as Json;
    expect(() => createAvroValidator(avsc, registered, "0.15")(payload)).toThrow('the field "a"');
    expect(() => createAvroValidator(avsc, registered, "0.17")(payload)).not.toThrow();
  });

  test("converts a union branch whose namespace is null", () => {
    const field = { name: "a", type: ["null", { type: "record", name: "Inner", namespace: null, fields: [] }] };
    const inShop = (...fields: unknown[]) => ({ type: "record", name: "shop.Order", fields });
    const payload = file(inShop(field, { name: "b", type: "int" }), Buffer.from([2, 0]));
    expect(() => createAvroValidator(avsc, inShop(field) as Json, "0.15")(payload)).not.toThrow();
  });

  test("ignores field names if all field types are equal", async () => {
    const { send } = await checked("avro", record([{ name: "renamed", type: "string" }]));
    await send(file(writer, datum));
  });

  test("accepts a union that the avsc library considers ambiguous", async () => {
    const numbers = record([{ name: "a", type: ["int", "long", "null"] }]);
    const { send } = await checked("avro", numbers);
    await send(file(numbers, Buffer.from([2, 6])));
  });

  test("accepts a recursive record", async () => {
    const node = record([{ name: "next", type: ["null", "User"], default: null }]);
    const { send } = await checked("avro", node);
    await send(file(node, Buffer.from([2, 2, 0])));
  });

  test("rejects malformed container files and values that do not match the schema", async () => {
    const { rejectionOf } = await checked("avro", reader);
    for (const payload of ['{"a":"x"}', datum, ""]) {
      expect(await rejectionOf(payload)).toBe(
        "Payload validation failed: Avro validation failed: wrong magic in header",
      );
    }
    const other = record([{ name: "b", type: "int" }]);
    for (const payload of [
      "Obj\x01",
      file(writer, undefined),
      file(writer, datum, { codec: "snappy" }),
      file(writer, datum, { codec: "deflate" }),
      file(writer, datum, { marker: 8 }),
      file(writer, datum).slice(0, -18),
      file(writer, datum.subarray(0, 3)),
      file({ type: "nope" }, datum),
      file(other, long(3)),
      file(record([{ name: "a", type: "string", default: 1 }]), datum),
    ]) {
      expect(await rejectionOf(payload)).toMatch(reason);
    }
  });
});

test("protobuf: emulates a broker panic by resetting the stream", async () => {
  const { send } = await checked("protobuf", "message A {}");
  const reset = [Code.Canceled, "http/2 stream closed with error code CANCEL (0x8)"];
  expect(await failure(send("x"))).toEqual(reset);
  expect(await failure(send("x"))).toEqual(reset);
  await fixture.register("afterwards", "string");
});

test("delivers the schema ID and version to readers", async () => {
  const { topic, send, schemaId } = await checked("string", "");
  const reader = await openReader({ brokers: fixture.broker.urls }, topic);
  await send("hello", 1);
  expect(await reader.take(1)).toMatchObject([{ text: "hello", schemaId, schemaVersion: 1 }]);
  reader.close();
});
