import { describe, expect, test } from "vitest";
import { type AvroEncoding, avro } from "../../../src/entries/avro.ts";

const encodings: AvroEncoding[] = ["datum", "container", "json", "plain-json"];
const record = (name: string, ...fields: object[]) => ({ type: "record", name, fields });

describe.each(encodings)("map keys with the %s encoding", (encoding) => {
  const { encode, decode } = avro("s", { schema: { type: "map", values: "int" }, encoding });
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
  const plain = (schema: object) => avro("s", { schema, encoding: "plain-json" });

  test.each<[object, unknown, string]>([
    [events, { Deleted: { id: 1 } }, "Deleted would be read as Created"],
    [{ type: "array", items: events }, [{ id: 1 }, { Deleted: { id: 1 } }], "Deleted would be read as Created"],
    [["string", "bytes"], Uint8Array.of(1), "bytes would be read as string"],
  ])("rejects a value of %j that consumers would read as another branch", (schema, value, message) => {
    expect(() => plain(schema).encode(value)).toThrow(message);
  });

  test.each<[object, unknown, unknown]>([
    [events, { Created: { id: 1 } }, { Created: { id: 1 } }],
    [["int", "long"], { long: 5 }, 5],
  ])("accepts a value of %j that keeps its meaning", (schema, value, expected) => {
    const { encode, decode } = plain(schema);
    expect(decode?.(encode(value))).toEqual(expected);
  });
});

describe("aliases with the json encoding", () => {
  const list = { type: "array", items: "bytes" };
  const writer = avro("s", { schema: record("R", { name: "a", type: list }), encoding: "json" });
  const renamed = { name: "b", type: list, aliases: ["a"], default: [] };
  const readerOf = (...fields: object[]) => avro("s", { schema: record("R", ...fields), encoding: "json" });
  const a = [Buffer.from("x")];

  test("reads a renamed field, and reports the rename as compatible", () => {
    const { decode, compare, definition = "" } = readerOf(renamed);
    expect(decode?.(writer.encode({ a }))).toEqual({ b: a });
    expect(compare?.(definition, writer.definition ?? "")).toEqual([]);
  });

  const cost = record("Cost", { name: "cents", type: "int", default: 0 });
  const price = { ...cost, name: "Price", aliases: ["Cost"] };
  function readRenamed(before: unknown, after: unknown, value: unknown): unknown {
    const { encode } = avro("s", { schema: record("R", { name: "a", type: before }), encoding: "json" });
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
