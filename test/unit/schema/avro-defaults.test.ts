import { expect, test } from "vitest";
import { avro } from "../../../src/entries/avro.ts";

const record = (name: string, ...fields: object[]) => ({ type: "record", name, fields });
const origin = record("Origin", { name: "region", type: ["null", "string"], default: "eu" });
const withDefault = (type: unknown, value: unknown) => record("R", { name: "f", type, default: value });

/** Returns the default as a producer sends it, and as a consumer adds it to two old messages. */
function defaultsOf(definition: object | string): unknown[] {
  const schema = avro("s", { schema: definition, encoding: "datum" });
  const readOld = () => schema.decodeWith?.(JSON.stringify(record("R")))(new Uint8Array());
  return [schema.decode?.(schema.encode({})), readOld(), readOld()].map((value) => Object(value).f);
}

test.each<[string, unknown, unknown, unknown]>([
  ["a later union branch in an array", { type: "array", items: ["null", "int"] }, [1, null], [1, null]],
  ["a later union branch in a record", origin, { region: "us" }, { region: "us" }],
  ["a string after a record branch", [origin, "string"], "none", "none"],
  ["an undefined member of a record", origin, { region: undefined }, { region: "eu" }],
  ["an undefined entry of a map", ["null", { type: "map", values: "int" }], { a: 1, b: undefined }, { a: 1 }],
  ["Infinity", "double", Infinity, Infinity],
  ["an array in place of an empty record", origin, [], { region: "eu" }],
  ["a string in place of an empty record", ["null", origin], "{}", { region: "eu" }],
])("applies a default with %s", (_, type, value, expected) => {
  expect(defaultsOf(withDefault(type, value))).toEqual([expected, expected, expected]);
});

test.each<[unknown, unknown, unknown]>([
  [["double", "long"], "MAX", 2n ** 63n - 1n],
  [["null", { type: "array", items: "long" }], ["MAX"], [2n ** 63n - 1n]],
  ["double", "MAX", 2 ** 63],
])("reads the largest long in a default of %j", (type, value, expected) => {
  const text = JSON.stringify(withDefault(type, value)).replace('"MAX"', "9223372036854775807");
  expect(defaultsOf(text)).toEqual([expected, expected, expected]);
});

test("messages do not share the objects of a default", () => {
  const [, first, second] = defaultsOf(withDefault({ type: "array", items: "bytes" }, ["a"])) as Buffer[][];
  first?.pop()?.fill(0);
  expect(second).toEqual([Buffer.from("a")]);
});

test.each<[string, unknown, unknown, string]>([
  ["is null for a record", origin, null, 'default null for "Origin"'],
  ["lacks a required member", record("Point", { name: "x", type: "int" }), {}, 'needs a value for "x"'],
  ["contains itself", ["R", record("Q", { name: "g", type: ["R", "Q"], default: {} })], {}, 'default {} for ["R","Q"]'],
])("rejects a default that %s", (_, type, value, problem) => {
  expect(() => defaultsOf(withDefault(type, value))).toThrow(problem);
});
