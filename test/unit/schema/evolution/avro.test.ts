import avsc from "avsc";
import { describe, expect, test } from "vitest";
import { avroFaults } from "../../../../src/schema/avro/evolution.ts";

const faults = (reader: unknown, writer: unknown) => avroFaults(JSON.stringify(reader), JSON.stringify(writer));
const record = (name: string, ...fields: object[]) => ({ type: "record", name, fields });
const a = (type: unknown, more: object = {}) => record("R", { name: "a", type, ...more });
const list = (type: unknown) => record("List", { name: "value", type }, { name: "next", type: ["null", "List"] });
const decimal = (precision: number, scale: number) => ({ type: "bytes", logicalType: "decimal", precision, scale });
const choice = (symbols: string[], more: object = {}) => ({ type: "enum", name: "E", symbols, ...more });

test.each<[string, unknown, unknown, string[]]>([
  ["the same", a("long"), a("long"), []],
  ["a wider type", a("double"), a("long"), []],
  ["a narrower one", a("int"), a("long"), ["a: written as long, read as int"]],
  ["a new field", a("long"), record("R"), ["a: not written, and without a default"]],
  ["one that has a default", a("long", { default: 1 }), record("R"), []],
  ["one that may be null, and has none", a(["null", "long"]), record("R"), ["a: not written, and without a default"]],
  ["the default of another branch", a(["null", "long"], { default: 1 }), record("R"), []],
  ["a field under a new name", record("R", { name: "b", aliases: ["a"], type: "long" }), a("long"), []],
  [
    "inside records",
    a(record("I", { name: "b", type: "int" })),
    a(record("I")),
    ["a.b: not written, and without a default"],
  ],
  ["records of other names", a(record("I")), a(record("J")), ["a: written as record J, read as record I"]],
  ["another namespace", { ...a("long"), namespace: "x" }, a("long"), []],
  [
    "arrays and maps",
    a({ type: "array", items: { type: "map", values: "int" } }),
    a({ type: "array", items: { type: "map", values: "string" } }),
    ["a[].*: written as string, read as int"],
  ],
  ["null as well", a(["null", "string"]), a("string"), []],
  ["null no longer", a("string"), a(["null", "string"]), ["a: written as null, read as string"]],
  [
    "inside of what may be null",
    a(["null", record("I", { name: "b", type: "int" })]),
    a(["null", record("I")]),
    ["a.b: not written, and without a default"],
  ],
  ["fewer symbols", a(choice(["A"])), a(choice(["A", "B"])), ["a: may be B, which the reader does not know"]],
  ["fewer, and a default", a(choice(["A"], { default: "A" })), a(choice(["A", "B"])), []],
  [
    "another unit of time",
    a({ type: "long", logicalType: "timestamp-micros" }),
    a({ type: "long", logicalType: "timestamp-millis" }),
    ["a: written as timestamp-millis, read as timestamp-micros"],
  ],
  ["more digits", a(decimal(12, 2)), a(decimal(10, 2)), []],
  [
    "more decimals",
    a(decimal(12, 4)),
    a(decimal(10, 2)),
    ["a: written as decimal of scale 2, read as decimal of scale 4"],
  ],
  ["records that contain themselves", list("int"), list("string"), ["value: written as string, read as int"]],
])("%s", (_, reader, writer, expected) => {
  expect(faults(reader, writer)).toEqual(expected);
});

describe("avsc reads exactly what has no faults", () => {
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
  test.each(all)("%j of %j", (reader, writer) => {
    const read = () =>
      avsc.Type.forSchema(reader as avsc.Schema).createResolver(avsc.Type.forSchema(writer as avsc.Schema));
    if (faults(reader, writer).length === 0) {
      read();
    } else {
      expect(read).toThrow();
    }
  });
});
