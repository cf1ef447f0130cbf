import { create, createFileRegistry, type DescMessage, fromJson } from "@bufbuild/protobuf";
import {
  FieldDescriptorProtoSchema,
  FileDescriptorProtoSchema,
  file_google_protobuf_struct,
  file_google_protobuf_wrappers,
  Int64ValueSchema,
  ListValueSchema,
} from "@bufbuild/protobuf/wkt";
import protobufjs from "protobufjs";
import { describe, expect, test } from "vitest";
import { protobuf } from "../../../src/schema/protobuf/protobuf.ts";
import { binaryInputs } from "../../stress/fuzz/costly/binary.ts";

const imports = {
  "google/protobuf/wrappers.proto": file_google_protobuf_wrappers,
  "google/protobuf/struct.proto": file_google_protobuf_struct,
};

const repeated = { label: "LABEL_REPEATED" };
const field = (name: string, type: string, overrides = {}) => ({ name, type: `TYPE_${type}`, ...overrides });
const message = (name: string, typeName: string, overrides = {}) => field(name, "MESSAGE", { typeName, ...overrides });
const numbered = (...fields: object[]) => fields.map((item, i) => ({ number: i + 1, ...item }));
const maps = { labels: ["STRING", "STRING"], counts: ["INT32", "INT64"], flags: ["BOOL", "DOUBLE"] } as const;

const file = fromJson(FileDescriptorProtoSchema, {
  name: "event.proto",
  syntax: "proto3",
  dependency: Object.keys(imports),
  enumType: [{ name: "Level", value: [{ name: "LOW", number: 0 }] }],
  messageType: [
    { name: "Point", field: numbered(field("x", "INT32"), field("y", "DOUBLE")) },
    {
      name: "Event",
      oneofDecl: [{ name: "key" }],
      nestedType: Object.entries(maps).map(([name, [key, value]]) => ({
        name: `${name}Entry`,
        options: { mapEntry: true },
        field: numbered(field("key", key), field("value", value)),
      })),
      field: numbered(
        field("id", "UINT64", { oneofIndex: 0 }),
        field("name", "STRING"),
        field("active", "BOOL"),
        field("count", "INT32"),
        field("total", "INT64"),
        field("score", "DOUBLE"),
        field("data", "BYTES"),
        field("level", "ENUM", { typeName: ".Level" }),
        field("tags", "STRING", repeated),
        field("scores", "DOUBLE", repeated),
        message("points", ".Point", repeated),
        message("parent", ".Event"),
        message("age", ".google.protobuf.Int32Value"),
        message("more", ".google.protobuf.Struct"),
        ...Object.keys(maps).map((name) => message(name, `.Event.${name}Entry`, repeated)),
      ),
    },
  ],
});
const Event = createFileRegistry(file, (name) => imports[name as keyof typeof imports]).getMessage(
  "Event",
) as DescMessage;

function roundTrip(value: object, descriptor: DescMessage = Event): Record<string, unknown> {
  const { encode, decode } = protobuf("s", descriptor);
  return decode?.(encode(value as never)) as Record<string, unknown>;
}

class Long {
  toString(): string {
    return "9007199254740993";
  }
}

class Parent {
  get count(): string {
    return "";
  }
}

describe.each<[what: string, wrap: (fields: object) => object]>([
  ["a plain object", (fields) => fields],
  ["a message instance", (fields) => Object.assign(create(Event), fields)],
])("%s", (_, wrap) => {
  test.each<[sent: object, path: string]>([
    [{ tags: ["a", undefined] }, "tags.1"],
    [{ tags: Array(1) }, "tags.0"],
    [{ tags: Float64Array.of(Number.NaN) }, "tags.0"],
    [{ scores: [1, null] }, "scores.1"],
    [{ scores: new DataView(new ArrayBuffer(8)) }, "scores"],
    ...[Number.NaN, {}, new Parent(), ["a"], new Date(0), Buffer.of(255), Uint8Array.of(1), () => 1].map(
      (name): [object, string] => [{ name }, "name"],
    ),
    [{ count: new Date(0) }, "count"],
    [{ counts: { "07": 1, 7: 2 } }, "counts"],
    [{ labels: new Map([[{}, "a"]]) }, "labels"],
    [{ active: 2 }, "active"],
    [{ count: "" }, "count"],
    [{ count: false }, "count"],
    [{ total: " " }, "total"],
    [{ total: new Date(Number.NaN) }, "total"],
    [{ total: [] }, "total"],
    [{ score: new Date(Number.NaN) }, "score"],
    [{ score: "1e999" }, "score"],
    [{ data: Array(1) }, "data"],
    [{ level: "" }, "level"],
    [{ age: "" }, "age"],
    [{ id: "" }, "id"],
    [{ key: { case: "id", value: "" } }, "key.value"],
    [{ parent: { points: [{ y: "" }] } }, "parent.points.0.y"],
    [{ parent: new Parent() }, "parent.count"],
    [{ labels: { a: undefined } }, "labels.a"],
    [{ labels: { "\ud800": "a" } }, "labels"],
    [{ labels: new Map([[undefined, "a"]]) }, "labels"],
    [{ counts: { "1.5": 1 } }, "counts"],
    [{ counts: new Map<unknown, number>().set(1, 1).set("1", 2) }, "counts"],
    [{ flags: { no: 1 } }, "flags"],
    [{ flags: { true: null } }, "flags.true"],
    [{ more: "text" }, "more"],
    [{ more: [1] }, "more"],
    [{ more: { a: new Long() } }, "more.a"],
    [{ more: { a: ["\ud800"] } }, "more.a.0"],
  ])("rejects %o with its path", (sent, path) => {
    expect(() => roundTrip(wrap(sent))).toThrow(TypeError);
    expect(() => roundTrip(wrap(sent))).toThrow(`"payload.${path}" `);
  });

  test.each<[sent: object, arrives: object]>([
    [
      { count: "5", total: 5, score: "0.5", level: 7 },
      { count: 5, total: 5n, score: 0.5, level: 7 },
    ],
    [
      { total: new Long(), id: "5" },
      { total: 9007199254740993n, key: { case: "id", value: 5n } },
    ],
    [{ scores: Float64Array.of(Number.NaN, -0) }, { scores: [Number.NaN, -0] }],
    [
      { counts: new Map([[-1, 2n]]), flags: new Map([[false, 1]]) },
      { counts: { "-1": 2n }, flags: { false: 1 } },
    ],
    [
      { active: 1, name: 1.5 },
      { active: true, name: "1.5" },
    ],
    [
      { active: 0, total: true },
      { active: false, total: 1n },
    ],
    [
      { tags: [5n, false, new URL("https://a.example/"), Buffer.from("é")] },
      { tags: ["5", "false", "https://a.example/", "é"] },
    ],
    [{ tags: Int32Array.of(1) }, { tags: ["1"] }],
    [
      { total: new Date(2e12), score: new Date(5) },
      { total: 2_000_000_000_000n, score: 5 },
    ],
    [{ labels: new Map<unknown, unknown>().set(1, 2).set(true, "a") }, { labels: { 1: "2", true: "a" } }],
    [
      { counts: { "07": 1 }, flags: new Map([[0, 1]]) },
      { counts: { 7: 1n }, flags: { false: 1 } },
    ],
    [{ more: { a: undefined, b: [undefined] } }, { more: { b: [null] } }],
    [
      {
        more: {
          a: new (class {
            b = 1;
          })(),
        },
      },
      { more: { a: { b: 1 } } },
    ],
    [{ points: [{ x: 1 }] }, { points: [{ x: 1, y: 0 }] }],
  ])("round-trips %o", (sent, arrives) => {
    expect(roundTrip(wrap(sent))).toMatchObject(arrives);
  });

  test.each([null, undefined])("treats %s fields as unset", (value) => {
    for (const { localName } of Event.members) {
      expect(roundTrip(wrap({ [localName]: value }))).toEqual(create(Event));
    }
  });
});

test("ignores the extra properties of a message, but not of a plain object", () => {
  const annotated = { ...roundTrip({ name: "a" }), attempts: 2 };
  expect(roundTrip({ ...annotated, parent: annotated })).toEqual(roundTrip({ name: "a", parent: { name: "a" } }));
  expect(() => roundTrip({ name: "a", attempts: 2 })).toThrow('unknown field "attempts"');
});

test.each([{}, { id: 0 }, { id: 5 }])("reads the oneof of a protobufjs instance with %o", (fields) => {
  const type = protobufjs.parse('syntax = "proto3"; message E { oneof key { uint64 id = 1; } }').root.lookupType("E");
  for (const parent of [type.create(fields), type.decode(type.encode(fields).finish())]) {
    expect(roundTrip({ parent })).toEqual(roundTrip({ parent: fields }));
  }
});

describe("a field with presence", () => {
  const definition = fromJson(FileDescriptorProtoSchema, {
    name: "stock.proto",
    messageType: [{ name: "Stock", field: numbered(field("count", "INT64"), message("parent", ".Stock")) }],
  });
  const Stock = createFileRegistry(definition, () => undefined).getMessage("Stock") as DescMessage;
  const { encode } = protobuf("s", Stock);
  const bytesOf = (parent: object) => encode({ parent } as never);

  test.each(["proto2", "proto3"])("keeps its presence in a %s instance of protobufjs", (syntax) => {
    const { root } = protobufjs.parse(`syntax = "${syntax}"; message Stock { optional int64 count = 1; }`);
    const type = root.lookupType("Stock");
    for (const fields of [{}, { count: 0 }, { count: 5 }]) {
      expect(bytesOf(type.create(fields))).toEqual(bytesOf(fields));
      expect(bytesOf(type.decode(type.encode(fields).finish()))).toEqual(bytesOf(fields));
    }
  });

  test("is inherited by other objects", () => {
    class Row {
      static encodeDelimited() {}
      get count() {
        return 5;
      }
    }
    expect(bytesOf(new Row())).toEqual(bytesOf({ count: 5 }));
    expect(bytesOf(Object.create({ count: 5 }))).toEqual(bytesOf({ count: 5 }));
    const { root } = protobufjs.parse('syntax = "proto2"; message Stock { optional int64 count = 1; }');
    const template = root.lookupType("Stock").create({ count: 5 });
    expect(bytesOf(Object.create(template))).toEqual(bytesOf({ count: 5 }));
    class Preset extends root.lookupType("Stock").ctor {}
    Object.assign(Preset.prototype, { count: 5 });
    expect(bytesOf(new Preset())).toEqual(bytesOf({ count: 5 }));
  });
});

test("does not drop a oneof member that a class defines as a getter", () => {
  const parentWith = (oneof: unknown) =>
    Object.create(Object.defineProperties({}, { key: { get: () => oneof }, id: { get: () => 5 } }));
  for (const oneof of [undefined, { case: undefined }, "id"]) {
    expect(roundTrip({ parent: parentWith(oneof) })).toEqual(roundTrip({ parent: { id: 5 } }));
  }
  expect(() => roundTrip({ parent: parentWith(5) })).toThrow("must be { case, value }");
});

test("rejects a number that a closed enum does not declare", () => {
  expect(() => roundTrip({ label: 9 }, FieldDescriptorProtoSchema)).toThrow('"payload.label" must be a value of enum');
});

test("keeps the unknown fields of a decoded message", () => {
  const $unknown = [{ no: 99, wireType: 0, data: Uint8Array.of(1) }];
  expect(roundTrip({ ...create(Event), name: null, $unknown })).toMatchObject({ $unknown });
});

describe("limits", { timeout: 60_000 }, () => {
  test.each([
    "Protobuf, two million empty submessages",
    "Protobuf, two million empty submessages with the wrong wire type",
    "Protobuf, two million nested empty submessages",
    "Protobuf, two million empty byte strings",
    "Protobuf, two million unknown fields",
  ])("rejects a costly input: %s", (name) => {
    expect(binaryInputs[name]?.()).toThrow(/limit of \d+ decoded values/);
  });

  test("shortens a long field name in an error message", () => {
    expect(binaryInputs["Protobuf, encoding an unknown field with a long name"]?.()).toThrow(/"k{100}" for Tree$/);
  });

  test.each<[what: string, name: string, length: number, item: unknown]>([
    ["a full message of small submessages", "points", 1e6, { x: 1 }],
    ["a full message of numbers", "scores", 5e5, 0],
    ["a full message of strings", "tags", 1e6, "ab"],
    ["100,000 empty submessages", "points", 1e5, {}],
  ])("decodes %s", { tags: "slow" }, (_, name, length, item) => {
    const others = { labels: { a: "b" }, counts: { 1: -1n }, more: { a: [null] }, data: [1], parent: { count: -1 } };
    expect((roundTrip({ ...others, [name]: Array(length).fill(item) })[name] as unknown[]).length).toBe(length);
  });

  test("decodes a long list of JSON values", { tags: "slow" }, () => {
    const values = Array(3e5).fill({ kind: { case: "boolValue", value: true } });
    expect((roundTrip({ values }, ListValueSchema).values as unknown[]).length).toBe(3e5);
  });
});

test("counts the values in groups", { timeout: 60_000 }, () => {
  const items = field("item", "GROUP", { typeName: ".Batch.Item", ...repeated });
  const nestedType = [{ name: "Item", field: numbered(field("id", "FIXED32")) }];
  const messageType = [{ name: "Batch", nestedType, field: numbered(items) }];
  const proto = fromJson(FileDescriptorProtoSchema, { name: "batch.proto", messageType });
  const Batch = createFileRegistry(proto, () => undefined).getMessage("Batch") as DescMessage;
  expect((roundTrip({ item: Array(2e5).fill({ id: 1 }) }, Batch).item as unknown[]).length).toBe(2e5);
  expect(() => protobuf("s", Batch).decode?.(Buffer.alloc(4e6, Buffer.of(0x0b, 0x0c)))).toThrow("decoded values");
});

test("keeps all digits of an integer object whose valueOf rounds", () => {
  const { encode } = protobuf("s", Int64ValueSchema);
  const value = { toString: () => "9007199254740993", valueOf: () => 2 ** 53 };
  expect(encode({ value } as never)).toEqual(encode({ value: 9007199254740993n }));
});
