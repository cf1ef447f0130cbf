import { describe, expect, test } from "vitest";
import { createAvroJsonEncoder } from "../../../../src/cli/produce/avro-lines.ts";
import { anyAvro } from "../../../support/avro-writers.ts";

/** Returns the payload sent for a line, in Avro's JSON encoding. */
function sent(definition: unknown, json: unknown): unknown {
  const options = { schema: JSON.stringify(definition) };
  const { fromJson } = createAvroJsonEncoder("s", options);
  const schema = anyAvro("s", { ...options, encoding: "json" });
  return JSON.parse(new TextDecoder().decode(schema.encode(fromJson(JSON.stringify(json), "any"))));
}

const record = (...fields: [name: string, type: unknown, initial?: unknown][]) => ({
  type: "record",
  name: "com.example.R",
  fields: fields.map(([name, type, initial]) => ({ name, type, ...(initial !== undefined && { default: initial }) })),
});

/** Each value in plain JSON and in Avro JSON. Both are sent as Avro JSON. */
const both: [what: string, definition: unknown, plain: unknown, own: unknown][] = [
  ["a nullable field", record(["a", ["null", "string"]]), { a: "x" }, { a: { string: "x" } }],
  ["null in a nullable field", record(["a", ["null", "string"]]), { a: null }, { a: null }],
  ["a union of numeric types", ["null", "int", "double"], 1.5, { double: 1.5 }],
  ["a value that matches several union branches", ["int", "long"], 5, { int: 5 }],
  ["bytes", record(["a", "bytes"]), { a: "\xffa" }, { a: "\xffa" }],
  ["bytes in a union", record(["a", ["null", "bytes"]]), { a: "\xff" }, { a: { bytes: "\xff" } }],
  ["fixed", { type: "fixed", name: "F", size: 2 }, "ab", "ab"],
  ["arrays of unions", { type: "array", items: ["null", "long"] }, [1, null], [{ long: 1 }, null]],
  ["maps of unions", { type: "map", values: ["null", "long"] }, { a: 1, b: null }, { a: { long: 1 }, b: null }],
  [
    "records in a union",
    ["null", record(["a", "int"]), { type: "record", name: "S", fields: [{ name: "b", type: "int" }] }],
    { b: 1 },
    { S: { b: 1 } },
  ],
  [
    "a recursive record",
    record(["value", "int"], ["next", ["null", "com.example.R"], null]),
    { value: 1, next: { value: 2, next: null } },
    { value: 1, next: { "com.example.R": { value: 2, next: null } } },
  ],
  ["an enum", ["null", { type: "enum", name: "E", symbols: ["A", "B"] }], "B", { E: "B" }],
];

describe("plain JSON and Avro JSON input", () => {
  test.each(both)("accepts plain JSON for %s", (_, definition, plainJson, avroJson) => {
    expect(sent(definition, plainJson)).toEqual(avroJson);
  });
  test.each(both)("accepts Avro JSON for %s", (_, definition, __, avroJson) => {
    expect(sent(definition, avroJson)).toEqual(avroJson);
  });

  test("reads a single-key object as a map if the key is not the name of a union branch", () => {
    expect(sent(["null", { type: "map", values: "string" }], { string: "x" })).toEqual({ map: { string: "x" } });
  });

  test("fills in defaults for omitted fields", () => {
    const definition = record(["a", "int"], ["b", ["null", "string"], null], ["c", "bytes", ""]);
    expect(sent(definition, { a: 1 })).toEqual({ a: 1, b: null, c: "" });
  });
});

describe("values that do not match the schema", () => {
  test.each<[unknown, unknown, string]>([
    [record(["a", "long"]), { a: "x" }, 'a must be "long", received string'],
    [record(["a", "long"]), {}, 'a must be "long", received undefined'],
    [record(["a", ["null", "string"]]), { a: 5 }, 'a must be ["null","string"], received number'],
    [record(["a", ["null", "string"]]), { a: { string: 5 } }, 'a must be "string", received number'],
    [record(["a", "bytes"]), { a: "€" }, 'a must be "bytes", received string'],
    [record(["a", "long"]), { a: 1e21 }, 'a must be "long", received a number that this type cannot represent'],
    [record(["a", "int"]), null, 'the value must be "com.example.R", received null'],
    [record(["a", "int"]), [1], 'the value must be "com.example.R", received an array'],
    [{ type: "array", items: "int" }, { 0: 1 }, "the value must be"],
    [["int", "long"], "x", "the value must be"],
  ])("reports the error path when the schema %j rejects %j", (definition, json, text) => {
    expect(() => sent(definition, json)).toThrow(text);
  });
});
