import { expect, test } from "vitest";
import { type AvroEncoding, avro } from "../../../src/entries/avro.ts";
import { anyAvro } from "../../support/avro-writers.ts";

// Values that avsc or JavaScript would take for another kind of value.

const record = (name: string, ...fields: object[]) => ({ type: "record", name, fields });
const withField = (field: object, encoding: AvroEncoding = "plain-json") =>
  anyAvro("s", { schema: record("R", { name: "f", ...field }), encoding });
const read = (field: object, text: string, encoding?: AvroEncoding) =>
  withField(field, encoding).decode?.(Buffer.from(text));
const write = (field: object, value: unknown) => Buffer.from(withField(field).encode(value)).toString();
const color = { type: "enum", name: "Color", symbols: ["RED"] };

test.each(["isValid", "constructor"])("a decoded record's method %s does not fill a field", (name) => {
  const decoded = avro("s", { schema: record("R"), encoding: "json" }).decode?.(Buffer.from("{}"));
  expect(write({ name, type: "int", default: 7 }, decoded)).toBe(`{"${name}":7}`);
});

test.each([
  ["a function", { type: "int", default: 7 }, () => 1],
  ["an object without a prototype", { type: color }, Object.create(null)],
])("reports the field that holds %s", (_, field, f) => {
  expect(() => write(field, { f })).toThrow(": f must be ");
});

test.each([
  ["[]", record("Size", { name: "length", type: "int" })],
  ['["RED"]', color],
  ['"constructor"', color],
])("the JSON encoding rejects %s for a record or enum", (text, type) => {
  expect(() => read({ type }, `{"f":${text}}`, "json")).toThrow(`f must be "${type.name}"`);
});

test("reads a field by the alias constructor", () => {
  expect(read({ type: "int", aliases: ["constructor"], default: 0 }, '{"constructor":5}')).toEqual({ f: 5 });
});

test.each<[string, unknown, unknown]>([
  ["1234567890123456789", ["null", "double", "long"], 1234567890123456789n],
  ["9223372036854775807", ["float", "long"], 9223372036854775807n],
  [
    "1234567890123456789",
    ["double", { type: "long", logicalType: "timestamp-nanos" }],
    "2009-02-13T23:31:30.123456789Z",
  ],
  ["1000000000000000000", ["double", "long"], 1e18],
  ["18446744073709551617", ["double", "long"], 2 ** 64],
  ["9007199254740993", ["null", "double"], 2 ** 53],
])("reads %s in %j as a long only if that saves digits", (digits, type, f) => {
  expect(read({ type }, `{"f":${digits}}`)).toEqual({ f });
});

test("a rounded double does not make a union drop its field", () => {
  const type = [record("Ping"), record("Sample", { name: "value", type: "double" })];
  expect(read({ type }, '{"f":{"value":9007199254740993,"unit":"ns"}}')).toEqual({ f: { Sample: { value: 2 ** 53 } } });
});

test("a time of day accepts a number, but not a Date", () => {
  const type = { type: "long", logicalType: "time-micros" };
  expect(write({ type }, { f: 5n })).toBe('{"f":5}');
  expect(() => write({ type }, { f: new Date(5) })).toThrow(
    "f must be a Temporal.PlainTime, or microseconds since midnight",
  );
});
