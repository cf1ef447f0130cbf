import { isDeepStrictEqual } from "node:util";
import { create, createFileRegistry, type DescMessage, fromBinary, fromJson, toBinary } from "@bufbuild/protobuf";
import { FileDescriptorProtoSchema } from "@bufbuild/protobuf/wkt";
import avsc from "avsc";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { avro } from "../../../src/schema/avro/avro.ts";
import { protobuf } from "../../../src/schema/protobuf/protobuf.ts";
import { anyAvro } from "../../support/avro-writers.ts";
import { check } from "../../support/property.ts";
import { type Random, seeded } from "../../support/random.ts";

// Property tests with the bare libraries as oracles: the client sends what they carry unchanged, and reads it as they
// do, even with an older schema that has only the first column.

/** The values of each Protobuf type, and the Avro type that holds them. */
const scalars: { protobuf: string; avro: string; values: unknown[] }[] = [
  { protobuf: "BOOL", avro: "boolean", values: [true, false] },
  { protobuf: "INT32", avro: "int", values: [0, 1, -1, 2 ** 31 - 1] },
  { protobuf: "SINT64", avro: "long", values: [0, 1, -(2 ** 40)] },
  { protobuf: "FIXED32", avro: "long", values: [0, 2 ** 32 - 1] },
  { protobuf: "FLOAT", avro: "float", values: [-0, 0.5, Number.POSITIVE_INFINITY] },
  { protobuf: "DOUBLE", avro: "double", values: [0.1, 1e300, Number.NaN] },
  { protobuf: "STRING", avro: "string", values: ["", "a", "漢😀", "undefined"] },
  { protobuf: "BYTES", avro: "bytes", values: [Buffer.of(), Buffer.of(0, 255)] },
];

interface Size {
  rows: number;
  columns: number;
  /** Number of columns that each row sets. */
  filled: number;
  /** Length of lists and maps. Without it, all columns are singular. */
  items?: number;
  depth?: number;
}

/** All sizes are within the documented limits. */
const sizes: [name: string, size: Size, runs: number][] = [
  ["small", { rows: 3, columns: 6, filled: 4, items: 2, depth: 2 }, 50],
  ["deep", { rows: 1, columns: 3, filled: 3, items: 1, depth: 95 }, 5],
  ["wide", { rows: 20, columns: 500, filled: 400, items: 3 }, 2],
  ["long collections", { rows: 1, columns: 8, filled: 8, items: 12_000 }, 1],
  ["many sparse rows", { rows: 35_000, columns: 100, filled: 1 }, 1],
  ["many dense rows", { rows: 50_000, columns: 12, filled: 12 }, 1],
];

function randomTable({ pick, below }: Random, size: Size) {
  const columns = Array.from({ length: size.columns }, (_, i) => ({
    ...pick(scalars),
    name: `c${i}`,
    kind: size.items ? pick(["singular", "list", "map"]) : "singular",
  }));
  const cell = ({ kind, values }: (typeof columns)[number]) => {
    if (kind === "singular") {
      return pick(values);
    }
    const items = Array.from({ length: size.items ?? 0 }, () => pick(values));
    return kind === "list" ? items : Object.fromEntries(items.map((item, i) => [pick([`k${i}`, `${7 * i}`]), item]));
  };
  const distinctRows = Array.from({ length: Math.min(size.rows, 50) }, () => {
    const start = below(size.columns - size.filled + 1);
    return Object.fromEntries(columns.slice(start, start + size.filled).map((column) => [column.name, cell(column)]));
  });
  const nested = (depth: number): Record<string, unknown> => ({
    rows: Array.from({ length: size.rows }, () => pick(distinctRows)),
    ...(depth > 0 && { next: nested(depth - 1) }),
  });
  return { columns, value: nested(size.depth ?? 0) };
}

type Columns = ReturnType<typeof randomTable>["columns"];

function descriptorOf(columns: Columns): DescMessage {
  const field = (name: string, number: number, type: string, rest = {}) => ({
    name,
    number,
    type: `TYPE_${type}`,
    ...rest,
  });
  const label = "LABEL_REPEATED";
  const nestedType = columns
    .filter(({ kind }) => kind === "map")
    .map(({ name, protobuf: type }) => ({
      name: `${name}Entry`,
      options: { mapEntry: true },
      field: [field("key", 1, "STRING"), field("value", 2, type)],
    }));
  const fields = columns.map(({ name, kind, protobuf: type }, i) =>
    kind === "map"
      ? field(name, i + 1, "MESSAGE", { label, typeName: `.Row.${name}Entry` })
      : field(name, i + 1, type, kind === "list" ? { label } : {}),
  );
  const messageType = [
    { name: "Row", nestedType, field: fields },
    {
      name: "Table",
      field: [
        field("rows", 1, "MESSAGE", { label, typeName: ".Row" }),
        field("next", 2, "MESSAGE", { typeName: ".Table" }),
      ],
    },
  ];
  const file = fromJson(FileDescriptorProtoSchema, { name: "table.proto", syntax: "proto3", messageType });
  return createFileRegistry(file, () => undefined).getMessage("Table") as DescMessage;
}

function definitionOf(columns: Columns): string {
  const optional = (name: string, type: unknown) => ({ name, type: ["null", type], default: null });
  const fields = columns.map(({ name, kind, avro: type }) =>
    optional(name, { list: { type: "array", items: type }, map: { type: "map", values: type } }[kind] ?? type),
  );
  const rows = { name: "rows", type: { type: "array", items: { type: "record", name: "Row", fields } } };
  return JSON.stringify({ type: "record", name: "Table", fields: [rows, optional("next", "Table")] });
}

/** Unlike `toEqual`, this is fast for megabytes. */
function expectBytes(actual: Uint8Array, expected: Uint8Array): void {
  expect(Buffer.compare(actual, expected)).toBe(0);
}

describe.each(sizes)("random tables: %s", (_, size, runs) => {
  const forTables = (assert: (table: ReturnType<typeof randomTable>) => void) =>
    check(
      fc.property(fc.noShrink(fc.integer()), (seed) => assert(randomTable(seeded(seed), size))),
      runs,
    );

  test("Protobuf agrees with protobuf-es", { tags: "sampled" }, () =>
    forTables(({ columns, value }) => {
      const descriptor = descriptorOf(columns);
      const message = create(descriptor, value);
      const data = toBinary(descriptor, message);
      for (const input of [value, message]) {
        expectBytes(protobuf("s", descriptor).encode(input), data);
      }
      for (const reader of [descriptor, descriptorOf(columns.slice(0, 1))]) {
        expect(isDeepStrictEqual(protobuf("s", reader).decode?.(data), fromBinary(reader, data))).toBe(true);
      }
    }),
  );

  test("Avro agrees with avsc", { tags: "sampled" }, () =>
    forTables(({ columns, value }) => {
      const definition = definitionOf(columns);
      const writer = avsc.Type.forSchema(JSON.parse(definition));
      const data = writer.toBuffer(value);
      expectBytes(avro("s", { schema: definition, encoding: "datum" }).encode(value), data);
      const file = anyAvro("s", { schema: definition, encoding: "container" }).encode(value);
      for (const schema of [definition, definitionOf(columns.slice(0, 1))]) {
        const reader = avsc.Type.forSchema(JSON.parse(schema));
        const expected = reader.toBuffer(reader.fromBuffer(data, reader.createResolver(writer)));
        expectBytes(reader.toBuffer(avro("s", { schema, encoding: "datum" }).decodeWith?.(definition)(data)), expected);
        expectBytes(reader.toBuffer(avro("s", { schema, encoding: "container" }).decode?.(file)), expected);
      }
    }),
  );
});
