import avsc from "avsc";
import { describe, expect, test } from "vitest";
import { findAvroIncompatibilities } from "../../../../src/schema/avro/evolution.ts";

const faults = (reader: unknown, writer: unknown) =>
  findAvroIncompatibilities(JSON.stringify(reader), JSON.stringify(writer));
const record = (name: string, ...fields: object[]) => ({ type: "record", name, fields });
const a = (type: unknown, overrides: object = {}) => record("R", { name: "a", type, ...overrides });
const list = (type: unknown) => record("List", { name: "value", type }, { name: "next", type: ["null", "List"] });
const decimal = (precision: number, scale: number) => ({ type: "bytes", logicalType: "decimal", precision, scale });
const choice = (symbols: string[], overrides: object = {}) => ({ type: "enum", name: "E", symbols, ...overrides });

test.each<[string, unknown, unknown, string[]]>([
  ["identical schemas", a("long"), a("long"), []],
  ["a wider type", a("double"), a("long"), []],
  ["a narrower type", a("int"), a("long"), ["a: written as long, read as int"]],
  [
    "a changed time unit",
    a({ type: "long", logicalType: "time-micros" }),
    a({ type: "int", logicalType: "time-millis" }),
    ["a: written as time-millis, read as time-micros"],
  ],
  ["an added time unit", a({ type: "int", logicalType: "time-millis" }), a("int"), []],
  ["a new field", a("long"), record("R"), ["a: missing from the writer schema and has no default"]],
  ["a new field with a default", a("long", { default: 1 }), record("R"), []],
  [
    "a new nullable field without a default",
    a(["null", "long"]),
    record("R"),
    ["a: missing from the writer schema and has no default"],
  ],
  ["a default that matches a later union branch", a(["null", "long"], { default: 1 }), record("R"), []],
  ["a renamed field with an alias", record("R", { name: "b", aliases: ["a"], type: "long" }), a("long"), []],
  [
    "a new field in a nested record",
    a(record("I", { name: "b", type: "int" })),
    a(record("I")),
    ["a.b: missing from the writer schema and has no default"],
  ],
  [
    "a field that is written under both its alias and its name",
    a("int", { aliases: ["b"] }),
    record("R", { name: "b", type: "int" }, { name: "a", type: "string" }),
    ["a: written as string, read as int"],
  ],
  ["a renamed record", a(record("I")), a(record("J")), ["a: written as record J, read as record I"]],
  ["a changed namespace of an enum", { ...a(choice(["A"])), namespace: "x" }, a(choice(["A"])), []],
  ["a changed namespace", { ...a("long"), namespace: "x" }, a("long"), []],
  [
    "a changed type inside arrays and maps",
    a({ type: "array", items: { type: "map", values: "int" } }),
    a({ type: "array", items: { type: "map", values: "string" } }),
    ["a[].*: written as string, read as int"],
  ],
  ["a field that becomes nullable", a(["null", "string"]), a("string"), []],
  ["a field that is no longer nullable", a("string"), a(["null", "string"]), ["a: written as null, read as string"]],
  [
    "a new field in a nullable record",
    a(["null", record("I", { name: "b", type: "int" })]),
    a(["null", record("I")]),
    ["a.b: missing from the writer schema and has no default"],
  ],
  [
    "a removed enum symbol",
    a(choice(["A"])),
    a(choice(["A", "B"])),
    ["a: written with enum symbols unknown to the reader: B"],
  ],
  ["a removed enum symbol with a default", a(choice(["A"], { default: "A" })), a(choice(["A", "B"])), []],
  [
    "a changed time unit",
    a({ type: "long", logicalType: "timestamp-micros" }),
    a({ type: "long", logicalType: "timestamp-millis" }),
    ["a: written as timestamp-millis, read as timestamp-micros"],
  ],
  ["a higher decimal precision", a(decimal(12, 2)), a(decimal(10, 2)), []],
  [
    "a higher decimal scale",
    a(decimal(12, 4)),
    a(decimal(10, 2)),
    ["a: written as decimal with scale 2, read as decimal with scale 4"],
  ],
  ["recursive records", list("int"), list("string"), ["value: written as string, read as int"]],
])("checks Avro schema compatibility for %s", (_, reader, writer, expected) => {
  expect(faults(reader, writer)).toEqual(expected);
});

describe("compatibility check", () => {
  const types = [
    "null",
    "boolean",
    "int",
    "long",
    "float",
    "double",
    "bytes",
    "string",
    ["null", "int"],
    ["string", "long"],
  ];
  const all = types.flatMap((reader) => types.map((writer) => [reader, writer] as const));
  test.each(all)("agrees with avsc for reader schema %j and writer schema %j", (reader, writer) => {
    const read = () =>
      avsc.Type.forSchema(reader as avsc.Schema).createResolver(avsc.Type.forSchema(writer as avsc.Schema));
    if (faults(reader, writer).length === 0) {
      read();
    } else {
      expect(read).toThrow();
    }
  });
});
