import { deflateRawSync } from "node:zlib";
import { createFileRegistry, type DescMessage, fromJson } from "@bufbuild/protobuf";
import { BinaryWriter } from "@bufbuild/protobuf/wire";
import { FileDescriptorProtoSchema, file_google_protobuf_struct } from "@bufbuild/protobuf/wkt";
import avsc from "avsc";
import { type AvroEncoding, avro } from "../../../../src/schema/avro/avro.ts";
import { protobuf } from "../../../../src/schema/protobuf/protobuf.ts";

// Avro and Protobuf inputs of up to 4 MiB that are costly to reject.

/** Builds an input and its schema, and returns the function that encodes or decodes it. */
type Input = () => () => unknown;

const maxBytes = 4 * 2 ** 20;

const list = <T>(length: number, item: (i: number) => T): T[] => Array.from({ length }, (_, i) => item(i));
const keyed = (size: number, value: unknown): object => Object.fromEntries(list(size, (i) => [`k${i}`, value]));
const nested = <T>(levels: number, wrap: (inner: T) => T, leaf: T): T => Array(levels).fill(0).reduce(wrap, leaf);
const repeat = (count: number, ...bytes: number[]): Buffer => Buffer.alloc(count * bytes.length, Buffer.from(bytes));

const longType = avsc.Type.forSchema("long");
const long = (value: number): Buffer => longType.toBuffer(value);
const sized = (data: Uint8Array): Buffer => Buffer.concat([long(data.length), data]);
const array = (items: unknown): object => ({ type: "array", items });
const map = (values: unknown): object => ({ type: "map", values });
const record = (name: string, fields: object): object => ({
  type: "record",
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
});

/** Builds an Avro container file whose record is compressed. */
export function deflatedContainer(schema: unknown, datum: Uint8Array): Buffer {
  const meta = ["avro.schema", JSON.stringify(schema), "avro.codec", "deflate"].map((text) => sized(Buffer.from(text)));
  const sync = Buffer.alloc(16);
  const header = [Buffer.from("Obj\x01"), long(2), ...meta, long(0), sync];
  return Buffer.concat([...header, long(1), sized(deflateRawSync(datum)), sync]);
}

function avroDecoding(schema: object, encoding: AvroEncoding, build: () => Uint8Array): Input {
  return () => {
    const { decode } = avro("s", { schema, encoding });
    const data = build();
    return () => decode?.(data);
  };
}

/** An array of `count` identical items that lacks its end marker. */
const truncated = (count: number, ...item: number[]): Buffer => Buffer.concat([long(count), repeat(count, ...item)]);

function deflated(items: unknown, count: number, ...item: number[]): Input {
  return avroDecoding(array(items), "container", () => deflatedContainer(array(items), truncated(count, ...item)));
}

const operator = (name: string, of: unknown): object =>
  record(name, { of: array(of), op: { type: "enum", name: `${name}Op`, symbols: [name] } });
const filter = operator("And", ["int", "And", operator("Or", ["int", "And", "Or"])]);
const filterOf = (levels: number, leaves: unknown[]): unknown => ({
  of: nested(levels, (of): unknown[] => [{ of, op: "Or" }], leaves),
  op: "And",
});
const chain = record("Node", { next: ["null", "Node"], id: "int" });
const point = record("Point", { x: "int" });

/** Invalid values, each of which is sent and received in several encodings. */
const avroValues: Readonly<Record<string, readonly [schema: object, build: () => unknown]>> = {
  "an array of wrong items": [array("string"), () => Array(2e6).fill(0)],
  "an array whose last item is wrong": [array("int"), () => [...Array(2e6).fill(0), "x"]],
  "records whose last one is wrong": [array(point), () => [...list(5e5, () => ({ x: 0 })), { x: "" }]],
  "unions whose last one is wrong": [array(["null", "string", "boolean", "int"]), () => [...Array(5e5).fill(0), []]],
  "record unions whose last one is wrong": [
    array([record("Label", { y: "string" }), point]),
    () => [...list(1e5, () => ({ x: 0 })), { x: "" }],
  ],
  "a map whose last value is wrong": [map("int"), () => ({ ...keyed(3e5, 0), last: "" })],
  "maps with a numeric key whose last one is wrong": [
    array(map("int")),
    () => JSON.parse(`[${'{"1000":0},'.repeat(1e5)}0]`),
  ],
  "a wrong value with a long key": [map("int"), () => ({ ["k".repeat(4e6)]: "" })],
  "a deep recursive union with one wrong leaf": [filter, () => filterOf(300, ["x"])],
  "many deep recursive unions before a wrong leaf": [
    array(filter),
    () => [...list(100, () => filterOf(300, [1])), filterOf(300, ["x"])],
  ],
  "a deep recursive union with wrappers and one wrong leaf": [
    filter,
    () => ({ of: nested<unknown[]>(300, (of) => [{ Or: { of, op: "Or" } }], [{ int: "x" }]), op: "And" }),
  ],
  "a wide recursive union with one wrong leaf": [
    filter,
    () => filterOf(3, [...list(5e4, () => ({ of: [], op: "Or" })), "x"]),
  ],
  "many unknown fields deep inside a wrong record": [
    chain,
    () => ({ next: nested<object>(400, (next) => ({ next, id: 0 }), { ...keyed(2e5, 0), id: 0 }), id: "" }),
  ],
};

const avroValueInputs = Object.entries(avroValues).flatMap(([name, [schema, build]]): [string, Input][] => [
  [
    // All encodings share the conversion that rejects a value.
    `Avro, encoding ${name}`,
    () => {
      const { encode } = avro("s", { schema, encoding: "datum", strict: false });
      const value = build();
      return () => encode(value);
    },
  ],
  ...(["json", "plain-json"] as const).map((encoding): [string, Input] => [
    `Avro ${encoding}, decoding ${name}`,
    avroDecoding(schema, encoding, () => Buffer.from(JSON.stringify(build()))),
  ]),
]);

/** A reader whose union has two branches for one record of the writer, so that each level is read twice. */
function retriedBranches(): () => unknown {
  const version = (name: string, next: unknown): object => record(name, { next, text: "string", id: "int" });
  const schema = version("a.Node", ["null", "a.Node", version("b.Node", ["null", "a.Node", "b.Node"])]);
  const writer = record("Node", { next: ["null", "Node"], text: "string", id: "string" });
  const datum = Buffer.concat([repeat(40, 2), long(0), sized(Buffer.alloc(4e6, "a")), repeat(81, 0)]);
  return avroDecoding(schema, "container", () => deflatedContainer(writer, datum))();
}

function treeDescriptor(): DescMessage {
  const field = (name: string, number: number, type: string, label: string, typeName?: string) => ({
    name,
    number,
    type: `TYPE_${type}`,
    label: `LABEL_${label}`,
    ...(typeName && { typeName }),
  });
  const entry = [field("key", 1, "STRING", "OPTIONAL"), field("value", 2, "MESSAGE", "OPTIONAL", ".Leaf")];
  const file = fromJson(FileDescriptorProtoSchema, {
    name: "tree.proto",
    syntax: "proto3",
    dependency: ["google/protobuf/struct.proto"],
    messageType: [
      { name: "Leaf", field: [field("id", 1, "INT32", "OPTIONAL")] },
      {
        name: "Tree",
        nestedType: [{ name: "NamedEntry", options: { mapEntry: true }, field: entry }],
        field: [
          field("leaves", 1, "MESSAGE", "REPEATED", ".Leaf"),
          field("trees", 2, "MESSAGE", "REPEATED", ".Tree"),
          field("parts", 3, "BYTES", "REPEATED"),
          field("named", 4, "MESSAGE", "REPEATED", ".Tree.NamedEntry"),
          field("totals", 5, "INT64", "REPEATED"),
          field("more", 6, "MESSAGE", "OPTIONAL", ".google.protobuf.Struct"),
        ],
      },
    ],
  });
  return createFileRegistry(file, () => file_google_protobuf_struct).getMessage("Tree") as DescMessage;
}

function protobufDecoding(build: () => Uint8Array): Input {
  return () => {
    const { decode } = protobuf("s", treeDescriptor());
    const data = build();
    return () => decode?.(data);
  };
}

function protobufEncoding(build: () => object): Input {
  return () => {
    const { encode } = protobuf("s", treeDescriptor());
    const value = build();
    return () => encode(value as never);
  };
}

/** A length-delimited Protobuf field. */
const delimited = (tag: number, data: Uint8Array): Uint8Array => new BinaryWriter().uint32(tag).bytes(data).finish();

export const binaryInputs: Readonly<Record<string, () => () => unknown>> = {
  ...Object.fromEntries(avroValueInputs),
  "Avro, five million deflated empty byte strings": deflated("bytes", 5e6, 0),
  "Avro, one million deflated empty byte strings": deflated("bytes", 1e6, 0),
  "Avro, twenty million deflated zeros": deflated("int", 2e7, 0),
  "Avro, seven million deflated zeros": deflated("int", 7e6, 0),
  "Avro, one million deflated records": deflated(point, 1e6, 0),
  "Avro, one million deflated arrays of one item": deflated(array("int"), 1e6, 2, 0, 0),
  "Avro, one million deflated empty maps": deflated(map("int"), 1e6, 0),
  "Avro, deflated maps with a numeric key": deflated(map("int"), 6e5, 2, ...sized(Buffer.from("1000")), 0, 0),
  "Avro, four million empty byte strings": avroDecoding(array("bytes"), "datum", () => truncated(4e6, 0)),
  "Avro, four million numbers without an end": avroDecoding(array("int"), "datum", () => truncated(4e6, 0)),
  "Avro, unlimited nesting": avroDecoding(chain, "datum", () => repeat(maxBytes, 2)),
  "Avro, union branches that read a long string again": retriedBranches,
  "Avro, a writer type with a long name": avroDecoding(point, "container", () =>
    deflatedContainer(record("R".repeat(1e5), {}), new Uint8Array()),
  ),
  "Avro, encoding numbers whose last one is a string": () => {
    const { encode } = avro("s", { schema: array("double") });
    const value = [...list(5e5, (i) => i), "one"];
    return () => encode(value);
  },
  "Protobuf, two million empty submessages": protobufDecoding(() => repeat(2e6, 0x0a, 0)),
  "Protobuf, two million empty submessages with the wrong wire type": protobufDecoding(() => repeat(2e6, 0x08, 0)),
  "Protobuf, two million nested empty submessages": protobufDecoding(() => delimited(0x12, repeat(2e6, 0x0a, 0))),
  "Protobuf, half a million empty submessages with lists": protobufDecoding(() => repeat(5e5, 0x12, 0)),
  "Protobuf, two million empty byte strings": protobufDecoding(() => repeat(2e6, 0x1a, 0)),
  "Protobuf, two million unknown fields": protobufDecoding(() => repeat(2e6, 0x78, 0)),
  "Protobuf, four million truncated integers": protobufDecoding(() => delimited(0x2a, repeat(4e6, 1)).subarray(0, -1)),
  "Protobuf, unlimited nesting": protobufDecoding(() => repeat(maxBytes / 2, 0x12, 0x7f)),
  "Protobuf, unlimited nesting of unknown groups": protobufDecoding(() => repeat(maxBytes, 0x7b)),
  "Protobuf, encoding a list whose last item is wrong": protobufEncoding(() => ({
    totals: [...Array(2e6).fill(0), null],
  })),
  "Protobuf, encoding submessages whose last one is wrong": protobufEncoding(() => ({
    leaves: [...list(5e5, () => ({ id: 1 })), { id: "" }],
  })),
  "Protobuf, encoding a map whose last value is wrong": protobufEncoding(() => ({
    named: { ...keyed(3e5, {}), last: 0 },
  })),
  "Protobuf, encoding an integer of four million digits": protobufEncoding(() => ({ totals: ["9".repeat(4e6)] })),
  "Protobuf, encoding an unknown field with a long name": protobufEncoding(() => ({ ["k".repeat(4e6)]: 0 })),
  "Protobuf, encoding a deep message with one wrong leaf": protobufEncoding(() =>
    nested<object>(500, (tree) => ({ trees: [tree] }), { totals: [""] }),
  ),
};
