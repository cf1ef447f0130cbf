import { deflateRawSync } from "node:zlib";
import avsc from "avsc";
import * as v from "valibot";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { avro } from "../../../src/entries/avro.ts";
import { json, type Schema } from "../../../src/entries/main.ts";
import { anyAvro } from "../../support/avro-writers.ts";
import { createFixture, failure, warningsOf } from "../../support/fixture.ts";

// Without its limit, each of these inputs takes minutes or exhausts memory, so a regression times out.

const utf8 = (value: unknown) => new TextEncoder().encode(typeof value === "string" ? value : JSON.stringify(value));
const long = (value: number) => avsc.Type.forSchema("long").toBuffer(value);
const lengthPrefixed = (bytes: Uint8Array) => Buffer.concat([long(bytes.length), bytes]);
const record = (name: string, fields: object) => ({
  type: "record",
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
});

function container(schema: unknown, data: Uint8Array, codec = "null"): Buffer {
  const entries = ["avro.schema", JSON.stringify(schema), "avro.codec", codec].map((text) =>
    lengthPrefixed(utf8(text)),
  );
  const sync = Buffer.alloc(16);
  return Buffer.concat([utf8("Obj\x01"), long(2), ...entries, long(0), sync, long(1), lengthPrefixed(data), sync]);
}

function nested(levels: number, wrap: (inner: unknown) => unknown, leaf: unknown): unknown {
  return Array.from({ length: levels }).reduce(wrap, leaf);
}

describe("Avro", () => {
  const empty = record("Event", {});
  const decode = (file: Uint8Array, schema: object = empty) =>
    avro("s", { schema, encoding: "container" }).decode?.(file);

  test.each([utf8("Привет"), utf8("Obj\x01"), Uint8Array.of(0xfe, 0xff, 0xff, 0xff, 0x0f)])(
    "rejects the payload %j that is neither a container nor a datum",
    (bytes) => {
      expect(() => decode(bytes)).toThrow("trailing bytes");
    },
  );

  test("rejects a container header with an excessive entry count", () => {
    expect(() => decode(Buffer.concat([utf8("Obj\x01"), long(2 ** 31), utf8("\x16avro.schema")]))).toThrow(
      /limit of \d+ decoded values/,
    );
  });

  test.each(["null", record("Nothing", {}), { type: "fixed", name: "None", size: 0 }])(
    "limits the length of an array whose item type is %j",
    (items) => {
      const schema = { type: "array", items };
      const read = (count: number) => decode(container(schema, Buffer.concat([long(count), long(0)])), schema);
      expect(read(50_000)).toHaveLength(50_000);
      expect(() => read(2 ** 31)).toThrow(/limit of \d+ decoded values/);
    },
  );

  test("limits the number of decoded values for a writer schema that expands exponentially", () => {
    let schema: object = record("R0", {});
    for (let i = 1; i < 60; i++) {
      const fields = [schema, `R${i - 1}`].map((type, n) => ({ name: `f${n}`, type, default: {} }));
      schema = { type: "record", name: `R${i}`, fields };
    }
    expect(() => decode(container(record("Event", { a: schema }), new Uint8Array()))).toThrow("decoded values");
  });

  test("limits the decompressed size and the number of decoded values in a compressed container", () => {
    const schema = { type: "array", items: "int" };
    const inflating = (data: Uint8Array) => () => decode(container(schema, deflateRawSync(data), "deflate"), schema);
    expect(inflating(Buffer.alloc(65 * 2 ** 20))).toThrow("limit of 64 MiB");
    expect(inflating(Buffer.concat([long(33e6), Buffer.alloc(33e6 + 1)]))).toThrow(/limit of 92\d{5} decoded values/);
    const strings = { type: "array", items: "string" };
    const data = deflateRawSync(Buffer.concat([long(6e6), Buffer.alloc(6e6 + 1)]));
    expect(() => decode(container(strings, data, "deflate"), strings)).toThrow("decoded values");
  });

  test("rejects a container file that has more than one block", () => {
    const block = Buffer.concat([long(1), lengthPrefixed(long(2)), Buffer.alloc(16)]);
    expect(() => decode(Buffer.concat([container("int", long(1)), block]), { type: "int" })).toThrow(
      "more than one block",
    );
  });

  test("rejects an int of more than 32 bits", () => {
    expect(() => decode(container("int", long(2 ** 31)), { type: "int" })).toThrow("32 bits");
  });

  test("compiles each writer schema only once when messages alternate between versions", () => {
    const files = [1, 2, 3].map((n) => container(record("Event", { [`f${n}`]: "int" }), long(n)));
    const schema = anyAvro("s", { schema: empty, encoding: "container" });
    const decodeAll = () => files.map((file) => schema.decode?.(file));
    decodeAll();
    using compile = vi.spyOn(avsc.Type, "forSchema");
    expect([decodeAll(), compile.mock.calls]).toEqual([[{}, {}, {}], []]);
  });

  const list = record("Node", { next: ["null", "Node"] });
  const listOf = (levels: number) => nested(levels, (next) => ({ next }), null);

  test.each(["datum", "container", "json", "plain-json"] as const)(
    "the %s encoding limits nesting to 500 records",
    (encoding) => {
      const schema = anyAvro("s", { schema: list, encoding });
      expect(JSON.stringify(schema.decode?.(schema.encode(listOf(500))))).toBe(JSON.stringify(listOf(500)));
      expect(() => schema.encode(listOf(501))).toThrow("limit of 500 levels");
    },
  );

  test.each([
    ["datum", Buffer.alloc(100_000, 2)],
    ["json", utf8(`${'{"next":{"Node":'.repeat(600)}{"next":null}${"}}".repeat(600)}`)],
    ["plain-json", utf8(listOf(600))],
  ] as const)("the %s encoding rejects excessive nesting when decoding", (encoding, bytes) => {
    expect(() => avro("s", { schema: list, encoding }).decode?.(bytes)).toThrow("limit of 500 levels");
  });

  test("finds the branches of a recursive union in linear time", () => {
    const node = (name: string, of: unknown) =>
      record(name, { of, op: { type: "enum", name: `${name}Op`, symbols: [name] } });
    const schema = node("And", ["null", "And", node("Or", ["null", "And", "Or"])]);
    const value = { op: "And", of: nested(100, (of) => ({ of, op: "Or" }), null) };
    expect(
      new TextDecoder().decode(anyAvro("s", { schema, encoding: "plain-json" }).encode(value)).match(/Or/g),
    ).toHaveLength(100);
  });
});

describe("JSON", () => {
  const operands = { type: "array", items: { $ref: "#" } };
  const filters = (op: (name: string) => object) => ({
    oneOf: [
      ...["and", "or", "not"].map((name) => ({ type: "object", properties: { of: operands, op: op(name) } })),
      { type: "string" },
    ],
  });
  const discriminated = filters((name) => ({ const: name }));
  const undiscriminated = filters((name) => ({ pattern: `^${name}$` }));
  const filter = (levels: number, leaf: unknown = "red") =>
    nested(levels, (inner) => ({ of: [inner], op: "and" }), leaf);

  async function validating(schema: object): Promise<Schema<unknown>> {
    const result = json("s", { schema, validate: true });
    await result.prepare?.();
    return result;
  }

  test("validates a deeply nested discriminated union", async () => {
    const { encode, decode } = await validating(discriminated);
    expect(decode?.(encode(filter(40)))).toEqual(filter(40));
    expect(() => encode(filter(40, 5))).toThrow("does not match");
  });

  test("limits the validation steps for a recursive union without a discriminator", async () => {
    const { encode, decode } = await validating(undiscriminated);
    expect(decode?.(encode(filter(5)))).toEqual(filter(5));
    expect(() => decode?.(utf8(filter(40)))).toThrow(/limit of \d+ validation steps/);
    expect(decode?.(encode(filter(5)))).toEqual(filter(5));
  });

  test("limits the validation steps for a recursive Valibot union", () => {
    const node = (op: string) => v.object({ of: v.array(schema), op: v.literal(op) });
    const schema: v.GenericSchema = v.lazy(() => v.union([node("or"), node("not"), node("and"), v.string()]));
    const { decode } = json("s", { schema });
    expect(decode?.(utf8(filter(6)))).toEqual(filter(6));
    expect(() => decode?.(utf8(filter(40)))).toThrow(/limit of \d+ validation steps/);
  });

  const operators = ["add", "subtract", "multiply", "divide"];
  const formula = (levels: number) => nested(levels, (left) => ({ left, right: 1, op: "divide" }), 0);
  const zodFormula: z.ZodType = z.lazy(() =>
    z.union([
      z.number(),
      ...operators.map((op) => z.object({ left: zodFormula, right: zodFormula, op: z.literal(op) })),
    ]),
  );
  const valibotList: v.GenericSchema = v.lazy(() =>
    v.union([
      v.string(),
      ...["or", "not", "and"].map((op) => v.object({ of: v.array(valibotList), op: v.literal(op) })),
    ]),
  );
  const rows = Array.from({ length: 3_000 }, () => Array(70).fill(0));

  test.each([
    ["a Zod union that is only fast with stable object identities", zodFormula, formula(60)],
    ["a small message that takes Valibot many steps", valibotList, filter(9)],
    ["a small message that takes a JSON Schema many steps", undiscriminated, filter(9)],
    [
      "long arrays with duplicates beside uniqueItems",
      { properties: { ids: { uniqueItems: true } } },
      { ids: [1], rows },
    ],
  ])("accepts %s", async (_, schema, value) => {
    const { encode, decode } = await validating(schema);
    // The result must not depend on the speed of the machine.
    vi.useFakeTimers({ toFake: ["performance"] });
    onTestFinished(() => void vi.useRealTimers());
    expect(decode?.(encode(value))).toEqual(value);
  });

  test("checks uniqueItems of long arrays in linear time", async () => {
    const { encode } = await validating({ properties: { ids: { uniqueItems: true } } });
    const ids = Array.from({ length: 100_000 }, (_, i) => ({ a: i, b: 0 }));
    expect(() => encode({ ids, others: Array(100).fill(0) })).not.toThrow();
    expect(() => encode({ ids: [...ids, { b: 0, a: 99_999 }] })).toThrow("#/ids: Duplicate items");
    expect(() => encode({ ids: [1, 2, 1] })).toThrow("#/ids: Duplicate items");
  });

  test("does not serialize an array with duplicates for each array that is checked for uniqueItems", async () => {
    const { decode } = await validating({ properties: { groups: { items: { uniqueItems: true } } } });
    const group = Array.from({ length: 70 }, (_, i) => i);
    const data = utf8({ samples: Array(10_000).fill(0), groups: Array(100).fill(group) });
    const stringify = vi.spyOn(JSON, "stringify");
    onTestFinished(() => stringify.mockRestore());
    decode?.(data);
    expect(stringify.mock.results.reduce((sum, { value }) => sum + value.length, 0)).toBeLessThan(data.length);
  });

  test("checks uniqueItems of nested long arrays in linear time", async () => {
    const { decode } = await validating({ uniqueItems: true });
    const numbers = Array.from({ length: 64 }, (_, i) => i);
    const chain = (leaf: unknown) => nested(500, (inner) => [...numbers, inner], leaf);
    const text = "x".repeat(4_000_000);
    expect(() => decode?.(utf8([...numbers, chain(`${text}a`), chain(`${text}b`)]))).not.toThrow();
    expect(() => decode?.(utf8([...numbers, chain({ a: 1, b: 2 }), chain({ b: 2, a: 1 })]))).toThrow("Duplicate items");
  });

  test("reports unknown keys that contain parentheses in linear time", () => {
    const { decode } = json("s", { schema: z.strictObject({}) });
    expect(() => decode?.(utf8({ ["Column (1)".repeat(300_000)]: 1 }))).toThrow("Unrecognized key");
  });

  test("delivers messages that exceed the validation limits if the consumer does not enforce validation", async () => {
    const { broker, danube } = await createFixture();
    await broker.createTopic("/default/t");
    const schema = json("s", { schema: undiscriminated, validate: false });
    const subscription = await danube.subscribe({ topic: "/default/t", subscription: "s", schema });
    const take = async (text: string) => {
      await broker.publish("/default/t", text);
      return subscription.run(({ payload }) => payload, { limit: 1 });
    };
    expect(await take(JSON.stringify(filter(40)))).toMatchObject({ handled: 1 });
    expect(await take(`${'{"of":['.repeat(9_000)}${"]}".repeat(9_000)}`)).toMatchObject({ handled: 1 });
    expect(await take("5")).toMatchObject({ handled: 1 });
    expect(warningsOf(danube)).toEqual([]);
  });

  const zodList: z.ZodType = z.lazy(() => z.array(zodList));

  test.each([
    ["JSON Schema", { items: { $ref: "#" } }, 100],
    ["Zod", zodList, 600],
  ])("%s: rejects excessive nesting with SCHEMA_REJECTED", async (_, definition, levels) => {
    const { broker, danube } = await createFixture();
    const options = { topic: "/default/t", schema: json("s", { schema: definition, validate: true }) };
    const subscription = await danube.subscribe({ ...options, subscription: "s", create: { dispatch: "reliable" } });
    const { send } = await danube.createProducer(options);
    const tooDeep = failure("SCHEMA_REJECTED", /nesting exceeds the limit of the call stack/);
    for (const depth of [20_000, 100_000]) {
      await expect(send(nested(depth - 1, (inner) => [inner], []))).rejects.toMatchObject(tooDeep);
      await broker.publish("/default/t", `${"[".repeat(depth)}${"]".repeat(depth)}`);
    }
    await send(nested(levels - 1, (inner) => [inner], []));
    const results: unknown[] = [];
    for await (const message of subscription.messages({ limit: 3 })) {
      results.push(await (async () => Array.isArray(message.payload))().catch((error) => error));
    }
    expect(results).toMatchObject([tooDeep, tooDeep, true]);
  });
});
