import { describe, expect, test } from "vitest";
import { avro } from "../../../src/schema/avro/avro.ts";
import { binaryInputs, deflatedContainer } from "../../stress/fuzz/costly/binary.ts";
import { anyAvro } from "../../support/avro-writers.ts";

const array = (items: unknown): object => ({ type: "array", items });
const record = (fields: object): object => ({
  type: "record",
  name: "Row",
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
});

describe("compressed containers", { timeout: 60_000 }, () => {
  const row = record({ id: "long", host: "string", level: "string", text: "string", user: ["null", "string"] });

  test.each<[what: string, schema: object, build: () => { length: number }]>([
    ["100,000 identical records", array(row), () => Array(1e5).fill({ id: 1, host: "a", level: "info", text: "ok" })],
    ["a long repeated string", { type: "string" }, () => "tea ".repeat(5e6)],
    ["zero-filled bytes", { type: "bytes" }, () => new Uint8Array(2e7)],
    ["six million zero ints", array("int"), () => Array(6e6).fill(0)],
    ["one million zero doubles", array("double"), () => Array(1e6).fill(0)],
  ])("decodes %s", { tags: "slow" }, (_, schema, build) => {
    const value = build();
    const file = deflatedContainer(schema, avro("s", { schema, encoding: "datum" }).encode(value));
    expect(avro<typeof value>("s", { schema, encoding: "container" }).decode?.(file).length).toBe(value.length);
  });
});

test.each([
  ["Avro, five million deflated empty byte strings", "limit of 7291456 decoded values"],
  ["Avro, twenty million deflated zeros", "limit of 7291456 decoded values"],
  ["Avro, four million empty byte strings", "limit of 32000000 decoded values"],
  ["Avro, union branches that read a long string again", "decoded values"],
  ["Avro, a writer type with a long name", /written as R{100}$/],
  ["Avro, encoding a wrong value with a long key", /: k{100} must be "int"/],
  ["Avro, encoding unions whose last one is wrong", "500000 must be"],
  ["Avro, encoding many deep recursive unions before a wrong leaf", /: 100(\.of\.0){301} must be/],
])("rejects a costly input: %s", { tags: "sampled", timeout: 20_000 }, (name, reason) => {
  expect(binaryInputs[name]?.()).toThrow(reason);
});

test("rejects a hole in an array with its index", () => {
  const { encode } = anyAvro("s", { schema: array("int"), encoding: "json" });
  expect(() => encode(Object.assign([], { 0: 1, 2: 3 }))).toThrow('1 must be "int", received undefined');
});

test("decodes maps with numeric keys without an array for each", () => {
  const { encode, decode } = avro<object[]>("s", { schema: array({ type: "map", values: "int" }), encoding: "datum" });
  const map = { 4294967294: 1, 1000: 2, 7: 3 };
  expect(decode?.(encode([new Map(Object.entries(map).reverse())]))).toEqual([map]);
  const data = encode(Array(20_000).fill({ 1000: 0 }));
  const before = process.memoryUsage().heapUsed;
  const maps = decode?.(data);
  expect(process.memoryUsage().heapUsed - before).toBeLessThan(60e6);
  expect(maps?.[19_999]).toEqual({ 1000: 0 });
});
