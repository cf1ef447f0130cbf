import { describe, expect, test } from "vitest";
import { createAvroTextDecoder } from "../../../src/cli/consume/avro-text.ts";
import { type AvroEncoding, avro } from "../../../src/entries/avro.ts";
import { internalsOf } from "../../../src/schema/internals.ts";
import { anyAvro } from "../../support/avro-writers.ts";

const encodings: AvroEncoding[] = ["datum", "container", "json", "plain-json"];
const record = (name: string, ...fields: object[]) => ({ type: "record", name, fields });

describe.each(encodings)("map keys with the %s encoding", (encoding) => {
  const { encode, decode } = anyAvro("s", { schema: { type: "map", values: "int" }, encoding });
  const mapOf = (...keys: unknown[]) => new Map(keys.map((key) => [key, 1]));

  test.each([
    ["keys that collide", mapOf(1, "1")],
    ["a plain object as a key", mapOf({ id: 1 })],
    ["a symbol as a key", mapOf(Symbol("a"))],
  ])("rejects %s", (_, map) => {
    expect(() => encode(map)).toThrow("use strings as keys");
  });

  test("rejects a lone surrogate", () => {
    expect(() => encode({ "\ud83d": 1 })).toThrow("lone surrogate");
  });

  test("accepts keys that convert to distinct strings", () => {
    const map = mapOf(1, "😀", new URL("https://example.com/"), "[object Object]");
    expect(decode?.(encode(map))).toEqual({ 1: 1, "😀": 1, "https://example.com/": 1, "[object Object]": 1 });
  });
});

describe("union branches in plain JSON", () => {
  const id = { name: "id", type: "int" };
  const events = [record("Created", id), record("Deleted", id)];
  const plain = (schema: object) => anyAvro("s", { schema, encoding: "plain-json" });

  test.each<[object, unknown, unknown]>([
    [events, { Created: { id: 1 } }, { Created: { id: 1 } }],
    [["int", "long"], { long: 5 }, 5],
  ])("reads a value of %j as the first branch that holds it", (schema, value, expected) => {
    const { encode, decode } = plain(schema);
    expect(decode?.(encode(value))).toEqual(expected);
  });
});

describe("aliases with the json encoding", () => {
  const list = { type: "array", items: "bytes" };
  const writer = anyAvro("s", { schema: record("R", { name: "a", type: list }), encoding: "json" });
  const renamed = { name: "b", type: list, aliases: ["a"], default: [] };
  const readerOf = (...fields: object[]) => anyAvro("s", { schema: record("R", ...fields), encoding: "json" });
  const a = [Buffer.from("x")];

  test("reads a renamed field, and reports the rename as compatible", () => {
    const { decode, compare, definition = "" } = readerOf(renamed);
    expect(decode?.(writer.encode({ a }))).toEqual({ b: a });
    expect(compare?.(definition, writer.definition ?? "")).toEqual([]);
  });

  const cost = record("Cost", { name: "cents", type: "int", default: 0 });
  const price = { ...cost, name: "Price", aliases: ["Cost"] };
  function readRenamed(before: unknown, after: unknown, value: unknown): unknown {
    const { encode } = anyAvro("s", { schema: record("R", { name: "a", type: before }), encoding: "json" });
    return readerOf({ name: "b", type: after, aliases: ["a"], default: null }).decode?.(encode({ a: value }));
  }

  test.each<[string, unknown, unknown, unknown]>([
    ["made optional", "string", ["null", "string"], "x"],
    ["widened", ["null", "int"], ["null", "long"], 5],
    ["widened, and is null", ["null", "int"], ["null", "long"], null],
    ["given a renamed type", ["null", cost], ["null", price], { cents: 5 }],
  ])("reads a renamed field that was also %s", (_, before, after, value) => {
    expect(readRenamed(before, after, value)).toEqual({ b: value });
  });

  test.each<[unknown, unknown, unknown]>([
    [["null", "int"], ["null", cost], 5],
    ["bytes", ["null", "string", "bytes"], Buffer.from("x")],
  ])("rejects a renamed %j whose branch in %j is uncertain", (before, after, value) => {
    expect(() => readRenamed(before, after, value)).toThrow("b must be");
  });

  test("prefers the field's name", () => {
    expect(readerOf(renamed).decode?.(Buffer.from('{"a":["y"],"b":["x"]}'))).toEqual({ b: a });
  });

  test("reads one member into two fields", () => {
    expect(readerOf({ name: "a", type: list }, renamed).decode?.(writer.encode({ a }))).toEqual({ a, b: a });
  });
});

describe.each(encodings)("a consumer with another logical type than the writer's, with the %s encoding", (encoding) => {
  const time = (logicalType: string) => ({ type: "long", logicalType });
  const [millis, micros] = [time("timestamp-millis"), time("timestamp-micros")];
  const decimal = (scale: number, precision = 9) => ({ type: "bytes", logicalType: "decimal", precision, scale });
  const optional = (type: unknown, namespace: string) => ["null", { ...record("In", { name: "a", type }), namespace }];

  function read(written: unknown, type: unknown, a: unknown, decimals?: "bytes"): unknown {
    const { encode, definition = "" } = anyAvro("s", { schema: record("R", { name: "a", type: written }), encoding });
    const reader = anyAvro("s", { schema: record("R", { name: "a", type }), encoding, decimals });
    return (reader.decodeWith?.(definition) ?? reader.decode)?.(encode({ a }));
  }

  test.each<[unknown, unknown, unknown]>([
    [millis, micros, 5],
    [["null", micros], ["null", millis], 5],
    [optional(millis, "old"), optional(micros, "new"), { a: 5 }],
    [{ type: "int", logicalType: "time-millis" }, time("time-micros"), 5],
  ])("rejects %j read as %j", (written, type, value) => {
    expect(() => read(written, type, value)).toThrow(/^(a\.)?a: written as time.*, read as time.*change the value/);
  });

  test("reads the amount of another scale, or rejects it", () => {
    const amount = (decimals?: "bytes") => read(decimal(2), decimal(3), "12.30", decimals);
    const refusal = "written as decimal with scale 2, read as decimal with scale 3";
    if (encoding === "json") {
      expect(amount).toThrow(refusal);
    } else {
      expect(amount()).toEqual({ a: encoding === "plain-json" ? "12.300" : "12.30" });
    }
    if (encoding === "plain-json") {
      expect(amount("bytes")).toEqual({ a: Buffer.of(0x30, 0x0c) });
    } else {
      expect(() => amount("bytes")).toThrow(refusal);
    }
  });

  test("does not read text as the bytes of a decimal", () => {
    expect(() => read("string", decimal(2), "TBD")).toThrow(/written as string|received string/);
  });

  test("rejects another unit even if the union has lost a branch", () => {
    expect(() => read(["null", "string", millis], ["null", micros], 5)).toThrow("written as timestamp-millis");
  });

  test("reads a type that has gained a logical type or precision", () => {
    expect(read("long", micros, 5)).toEqual({ a: "1970-01-01T00:00:00.000005Z" });
    expect(read(decimal(2), decimal(2, 12), "12.30")).toEqual({ a: "12.30" });
    const amount = encoding === "plain-json" ? "0.49" : Buffer.of(49);
    expect(read(encoding === "plain-json" ? "string" : "bytes", decimal(2), amount)).toEqual({ a: "0.49" });
  });
});

test.each(["json", "plain-json"] as const)("%s needs no writer's schema without a decimal or a time", (encoding) => {
  const needOf = (type: object) =>
    internalsOf(avro("s", { schema: record("R", { name: "a", type }), encoding }), "decodeWith")?.needOf?.(
      Buffer.from('{"a":1}'),
    );
  expect(needOf({ type: "string", logicalType: "uuid" })).toBe("none");
  expect(needOf({ type: "int", logicalType: "date" })).toBe("optional");
});

test("a wrapper of a JSON encoding decodes the messages of another version, even asynchronously", async () => {
  const day = { name: "day", type: { type: "int", logicalType: "date" } };
  const base = anyAvro("s", { schema: record("R", day), encoding: "json" });
  const wrapper = { ...base, decode: async (bytes: Uint8Array) => [base.decode?.(await bytes)] };
  const decode = wrapper.decodeWith?.(JSON.stringify(record("R", day, { name: "note", type: "string" })));
  expect(await decode?.(base.encode({ day: 1 }))).toEqual([{ day: "1970-01-02" }]);
});

test("danube-js consume does not print the amount of Avro's JSON with another scale", () => {
  const amount = (scale: number) =>
    JSON.stringify(record("R", { name: "a", type: { type: "bytes", logicalType: "decimal", precision: 9, scale } }));
  const decode = createAvroTextDecoder("s", amount(3)).decodeWith?.(amount(2));
  const sent = (encoding: AvroEncoding) => anyAvro("s", { schema: amount(2), encoding }).encode({ a: "12.30" });
  expect(() => decode?.(sent("json"))).toThrow("written as decimal with scale 2");
  expect(decode?.(sent("plain-json"))).toBe('{"a":"12.300"}');
});
