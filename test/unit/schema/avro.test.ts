import avsc from "avsc";
import { describe, expect, test } from "vitest";
import { type AvroEncoding, avro } from "../../../src/schema/avro/avro.ts";
import { thrown } from "../support/outcomes.ts";

const user = {
  type: "record",
  name: "User",
  fields: [
    { name: "name", type: "string" },
    { name: "age", type: ["null", "int"], default: null },
  ],
};
const users = (encoding: AvroEncoding) => avro<unknown>("users", { schema: user, encoding });
const bob = { name: "Bob", age: null };

describe("avro", () => {
  test.each<AvroEncoding>(["datum", "container", "json"])("%s, there and back", (encoding) => {
    for (const value of [bob, { name: "漢😀", age: 41 }]) {
      const encoded = users(encoding).encode(value);
      expect(users(encoding).decode?.(encoded)).toEqual(value);
    }
  });

  test("datum is Avro's binary encoding and nothing more", () => {
    // The specification: a string is its length and UTF-8, a union its index and value; numbers are zig-zag.
    expect([...users("datum").encode(bob)]).toEqual([6, 0x42, 0x6f, 0x62, 0]);
    expect(users("datum").exact).toBe(true);
    expect(users("json").exact).toBe(false);
  });

  test("json is Avro's JSON encoding", () => {
    expect(new TextDecoder().decode(users("json").encode({ name: "Ann", age: 41 }))).toBe(
      '{"name":"Ann","age":{"int":41}}',
    );
  });

  test("container is a file that another reader reads", async () => {
    const file = users("container").encode({ name: "Ann", age: 41 });
    expect([...file.subarray(0, 4)]).toEqual([0x4f, 0x62, 0x6a, 1]);
    const decoder = new avsc.streams.BlockDecoder();
    let header: unknown;
    const values: unknown[] = [];
    const done = new Promise<void>((resolve, reject) => {
      decoder.on("metadata", (type: avsc.Type) => {
        header = type.schema();
      });
      decoder.on("data", (value: unknown) => values.push(value));
      decoder.on("end", () => resolve());
      decoder.on("error", reject);
    });
    decoder.end(Buffer.from(file));
    await done;
    expect(header).toMatchObject({ name: "User" });
    expect(values).toEqual([{ name: "Ann", age: 41 }]);
  });

  test("a container is read by the schema that it was written with", () => {
    const record = (...names: string[]) => ({
      type: "record",
      name: "Pair",
      fields: names.map((name) => ({ name, type: "string" })),
    });
    const written = avro("pairs", { schema: record("a", "b"), encoding: "container" }).encode({ a: "A", b: "B" });
    const { decode } = avro("pairs", { schema: record("b", "a"), encoding: "container" });
    expect(decode?.(written)).toEqual({ a: "A", b: "B" });
    const other = avro("pairs", { schema: record("b", "c", "a"), encoding: "container" }).encode({
      a: "1",
      b: "2",
      c: "3",
    });
    expect(decode?.(other)).toEqual({ a: "1", b: "2" });
  });

  test("a container that another writer wrote is read", async () => {
    const encoder = new avsc.streams.BlockEncoder(user as avsc.Schema, { codec: "null" });
    const chunks: Buffer[] = [];
    encoder.on("data", (chunk: Buffer) => chunks.push(chunk));
    const done = new Promise<void>((resolve) => encoder.on("end", () => resolve()));
    encoder.end({ name: "Ann", age: 41 });
    await done;
    expect(users("container").decode?.(Buffer.concat(chunks))).toEqual({ name: "Ann", age: 41 });
  });

  test.each<[unknown, RegExp]>([
    [{}, /name is undefined, and the schema wants "string"/],
    [{ name: 5 }, /name is number/],
    [{ name: "Ann", age: "old" }, /age is string/],
    [{ name: "Ann", age: 2 ** 40 }, /age/],
    [null, /the value is null/],
    ["Ann", /the value is string/],
  ])("refuses %j, and says where", (value, why) => {
    for (const encoding of ["datum", "container", "json"] as const) {
      expect(thrown(() => users(encoding).encode(value))).toMatchObject({
        code: "SCHEMA_REJECTED",
        outcome: "not-sent",
        message: expect.stringMatching(why),
      });
    }
  });

  test("json has no NaN and no infinity: they are refused", () => {
    const number = (encoding: AvroEncoding) => avro<number>("n", { schema: '"double"', encoding });
    for (const value of [Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY]) {
      expect(thrown(() => number("json").encode(value))).toMatchObject({ code: "SCHEMA_REJECTED" });
      expect(number("datum").decode?.(number("datum").encode(value))).toBe(value);
    }
  });

  test("bytes are any Uint8Array, wherever they stand", () => {
    const schema = { type: "record", name: "R", fields: [{ name: "parts", type: { type: "array", items: "bytes" } }] };
    const parts = avro<unknown>("r", { schema, encoding: "datum" });
    const encoded = parts.encode({ parts: [new Uint8Array([1, 2]), Buffer.from([3])] });
    expect(parts.decode?.(encoded)).toEqual({ parts: [Buffer.from([1, 2]), Buffer.from([3])] });
  });

  test("a long is a bigint or a safe number, to its last digit", () => {
    for (const encoding of ["datum", "container", "json"] as const) {
      for (const schema of ['"long"', { type: "long" }, ["null", "long"]]) {
        const longs = avro<unknown>("n", { schema, encoding });
        const [lowest, highest] = [-(2n ** 63n), 2n ** 63n - 1n];
        for (const value of [0, -5, 2 ** 53 - 1, 2n ** 53n + 1n, lowest, highest]) {
          expect(longs.decode?.(longs.encode(value))).toEqual(value);
        }
        expect(longs.decode?.(longs.encode(7n))).toBe(7);
        for (const wrong of [2 ** 53, 0.5, highest + 1n, lowest - 1n, "5", Number.NaN]) {
          expect(thrown(() => longs.encode(wrong))).toMatchObject({ code: "SCHEMA_REJECTED" });
        }
      }
    }
    const text = avro<unknown>("n", { schema: { type: "array", items: ["long", "string"] }, encoding: "json" });
    const encoded = text.encode([2n ** 60n, "long 12345678901234567890", '"']);
    expect(new TextDecoder().decode(encoded)).toBe(
      '[{"long":1152921504606846976},{"string":"long 12345678901234567890"},{"string":"\\""}]',
    );
    expect(text.decode?.(encoded)).toEqual([2n ** 60n, "long 12345678901234567890", '"']);
  });

  const record = (name: string, ...fields: object[]) => ({ type: "record", name, fields });
  /** In Avro's JSON encoding, which names the branches of unions. */
  const inJson = (schema: unknown, value: unknown) =>
    JSON.parse(new TextDecoder().decode(avro("s", { schema: JSON.stringify(schema), encoding: "json" }).encode(value)));

  test.each<[schema: unknown, value: unknown, sent: unknown]>([
    [["null", "int", "long", "double"], 5, { int: 5 }],
    [["null", "int", "long", "double"], 2 ** 40, { long: 2 ** 40 }],
    [["null", "int", "long", "double"], 2n, { long: 2 }],
    [["null", "int", "long", "double"], 0.1, { double: 0.1 }],
    [["null", "int", "long", "double"], 1e300, { double: 1e300 }],
    [["null", "int", "long", "double"], { long: 5 }, { long: 5 }],
    [["long", "int"], 5, { long: 5 }],
    [["float", "double"], 0.5, { float: 0.5 }],
    [["float", "double"], 0.1, { double: 0.1 }],
    [["null", "float"], 0.1, { float: 0.1 }],
    [["null", "string"], undefined, null],
    [["null", "string"], { string: "x" }, { string: "x" }],
    [["null", { type: "map", values: "int" }], { int: 5 }, { map: { int: 5 } }],
    [["string", { type: "enum", name: "E", symbols: ["A"] }], { E: "A" }, { E: "A" }],
    [["bytes", "string"], new Uint8Array([1]), { bytes: "\u0001" }],
    [
      [record("A", { name: "a", type: "int" }), record("B", { name: "a", type: "int" }, { name: "b", type: "int" })],
      { a: 1, b: 2 },
      { B: { a: 1, b: 2 } },
    ],
  ])("of the union %j, %o is %j", (schema, value, sent) => {
    expect(inJson(schema, value)).toEqual(sent);
  });

  test("what fits no branch is told of the one that was meant", () => {
    const schema = ["null", record("A", { name: "a", type: record("B", { name: "b", type: "int" }) })];
    const encode = (value: unknown) => avro("s", { schema, encoding: "datum" }).encode(value);
    expect(() => encode({ a: { b: "x" } })).toThrow('a.b is string, and the schema wants "int"');
    expect(() => encode(5)).toThrow("the value is number, and the schema wants [");
  });

  const order = record(
    "Order",
    { name: "id", type: "string" },
    { name: "items", type: { type: "array", items: record("Item", { name: "sku", type: "string" }) }, default: [] },
  );

  test("fields that the record does not have are left out with a warning to whoever hears it, or refused", () => {
    const value = { id: "1", totl: 5, gone: undefined, items: [{ sku: "a" }, { sku: "b", price: 1 }] };
    const heard: string[] = [];
    const orders = avro<unknown>("orders", { schema: order, encoding: "datum" });
    const told = orders.warning?.(orders as never, (code, message) => heard.push(`${code}: ${message}`));
    const encoded = (told as typeof orders).encode(value);
    expect(encoded).toEqual(orders.encode({ id: "1", items: [{ sku: "a" }, { sku: "b" }] }));
    expect(heard).toEqual([
      expect.stringMatching(/^FIELD_LEFT_OUT: schema orders: Order has no field "totl", which is left out/),
      expect.stringMatching(/^FIELD_LEFT_OUT: schema orders: Item has no field "price"/),
    ]);
    // By itself it has nobody to tell, nor has one whose encoding failed.
    orders.encode(value);
    expect(heard).toHaveLength(2);

    const strict = avro<unknown>("orders", { schema: order, encoding: "datum", strict: true });
    expect(thrown(() => strict.encode(value))).toMatchObject({
      code: "SCHEMA_REJECTED",
      outcome: "not-sent",
      message: "the message does not fit schema orders: totl is no field of Order",
    });
    expect(() => strict.encode({ ...value, totl: undefined })).toThrow("items.1.price is no field of Item");
    expect(strict.encode({ ...value, totl: undefined, items: [] })).toBeInstanceOf(Uint8Array);
    expect(() => avro("orders", { schema: order, encoding: "datum", strict: 1 as never })).toThrow('"strict"');
  });

  test("dates, decimals and UUIDs are what a program has for them, or what is sent for them", () => {
    const logical = (type: string | object, logicalType: string, more = {}) => ({
      ...(typeof type === "string" ? { type } : type),
      logicalType,
      ...more,
    });
    const at = new Date("1969-12-31T23:59:59.999Z");
    const uuid = "00112233-4455-6677-8899-aabbccddeeff";
    const money = logical("bytes", "decimal", { precision: 9, scale: 2 });
    const sent: [schema: unknown, value: unknown, raw: unknown][] = [
      [logical("int", "date"), at, -1],
      [logical("int", "date"), 19_000, 19_000],
      [logical("long", "timestamp-millis"), at, -1],
      [logical("long", "timestamp-micros"), at, -1_000],
      [logical("long", "local-timestamp-nanos"), at, -1_000_000],
      [["null", logical("long", "timestamp-millis")], at, { long: -1 }],
      [logical("string", "uuid"), uuid, uuid],
      [money, "12.34", "\u0004\u00d2"],
      [money, 12.3, "\u0004\u00ce"],
      [money, -1n, "\u009c"],
      [money, "1.280", "\u0000\u0080"],
      [money, Buffer.from([5]), "\u0005"],
      [logical({ type: "fixed", name: "F", size: 4 }, "decimal", { precision: 5 }), -2, "\u00ff\u00ff\u00ff\u00fe"],
      [
        logical({ type: "fixed", name: "U", size: 16 }, "uuid"),
        uuid,
        Buffer.from(uuid.replaceAll("-", ""), "hex").toString("latin1"),
      ],
    ];
    for (const [schema, value, raw] of sent) {
      expect([schema, inJson(schema, value)]).toEqual([schema, raw]);
    }
    for (const [schema, wrong] of [
      [money, "12.345"],
      [money, "much"],
      [logical("long", "timestamp-millis"), new Date(Number.NaN)],
      [{ type: "long" }, at],
    ]) {
      expect(() => inJson(schema, wrong)).toThrow("the schema wants");
    }
  });

  test("decimals are exact, however a number is written", () => {
    const money = (scale: number) => ({ type: "bytes", logicalType: "decimal", precision: 22, scale });
    const sent: [number, unknown, number[]][] = [
      [7, 0.0000005, [5]],
      [7, "5E-7", [5]],
      [0, "12.0", [12]],
      [0, "1.2e1", [12]],
      [2, "-3.07", [0xfe, 0xcd]],
      [2, -0, [0]],
      [0, 1e21, [0x36, 0x35, 0xc9, 0xad, 0xc5, 0xde, 0xa0, 0, 0]],
    ];
    for (const [scale, value, unscaled] of sent) {
      expect([value, [...Buffer.from(inJson(money(scale), value), "latin1")]]).toEqual([value, unscaled]);
    }
    for (const wrong of ["0.5", "5e-1", "1e999999999", "", ".", "e5"]) {
      expect(() => inJson(money(0), wrong)).toThrow("a number, with no more than 0 digits after the point");
    }
  });

  test("times are also read from ISO 8601, to their last digit", () => {
    const sent: [string, string, number][] = [
      ["date", "2026-07-01", 20_635],
      ["timestamp-millis", "1969-12-31T23:59:59.999Z", -1],
      ["timestamp-micros", "1970-01-01T01:00:00.000001+01:00", 1],
      ["timestamp-nanos", "1969-12-31T23:59:59.999999999Z", -1],
      ["local-timestamp-millis", "1970-01-01T00:01", 60_000],
    ];
    const typeOf = (logicalType: string) => ({ type: logicalType === "date" ? "int" : "long", logicalType });
    for (const [logicalType, text, value] of sent) {
      expect([text, inJson(typeOf(logicalType), text)]).toEqual([text, value]);
    }
    for (const [logicalType, wrong] of [
      ["date", "2026-02-31"],
      ["date", "2026-07-01T10:00:00Z"],
      ["timestamp-millis", "2026-07-01T10:00:00"],
      ["timestamp-millis", "2026-07-01T10:00:00.123456Z"],
      ["local-timestamp-millis", "2026-07-01T10:00:00Z"],
      ["timestamp-millis", "yesterday"],
    ] as const) {
      expect(() => inJson(typeOf(logicalType), wrong)).toThrow(
        /is string, and the schema wants "(int|long)": a Date, "2026/,
      );
    }
    // A text remains one where it may, and a Date goes where its time does.
    expect(inJson([typeOf("date"), "string"], "2026-07-01")).toEqual({ string: "2026-07-01" });
    expect(inJson([typeOf("date"), typeOf("timestamp-millis")], new Date(5))).toEqual({ long: 5 });
  });

  test("a branch that is named keeps its content", () => {
    const user = { ...record("User", { name: "age", type: "int", default: 0 }), namespace: "com.shop" };
    const named = { "com.shop.User": { age: 7 } };
    for (const value of [{ age: 7 }, { User: { age: 7 } }, named]) {
      expect(inJson(["null", user], value)).toEqual(named);
    }
    expect(() =>
      inJson(record("O", { name: "buyer", type: ["null", user] }), { buyer: { User: { age: "x" } } }),
    ).toThrow("buyer.age is string");
  });

  test("what would be another value for consumers is refused", () => {
    expect(() => inJson("string", "\ud800")).toThrow("the schema wants");
    expect(() => inJson("float", 1e300)).toThrow("the schema wants");
    for (const other of ["toString", ["A"]]) {
      expect(() => inJson({ type: "enum", name: "E", symbols: ["A"] }, other)).toThrow("the schema wants");
    }
    const numbers = record("N", { name: "n", type: { type: "array", items: "double" } });
    expect(() => inJson(numbers, { n: [1, Number.NaN] })).toThrow(
      "n.1 is NaN, which Avro's JSON encoding does not have",
    );
  });

  test.each<[string, writer: unknown, reader: unknown, sent: unknown, read: unknown]>([
    [
      "the same branch, before one that could have it",
      ["string", "bytes"],
      ["string", "bytes", "null"],
      Buffer.of(255),
      Buffer.of(255),
    ],
    ["a namespace", { ...record("R"), namespace: "a" }, { ...record("R"), namespace: "b" }, {}, {}],
    [
      "an alias",
      record("R", { name: "a", type: "int" }),
      { ...record("S", { name: "b", type: "long", aliases: ["a"] }), aliases: ["R"] },
      { a: 5 },
      { b: 5 },
    ],
    [
      "a symbol that is there",
      { type: "enum", name: "E", symbols: ["A", "B"] },
      { type: "enum", name: "E", symbols: ["B"] },
      "B",
      "B",
    ],
    [
      "a symbol's default",
      { type: "enum", name: "E", symbols: ["A", "B"] },
      { type: "enum", name: "E", symbols: ["B"], default: "B" },
      "A",
      "B",
    ],
    ["a branch that is there", ["null", "string", "int"], ["null", "double"], 5, 5],
    [
      "a default of another branch",
      record("R"),
      record("R", { name: "a", type: ["null", "string"], default: "x" }),
      {},
      { a: "x" },
    ],
    [
      "a default that is null",
      record("R"),
      record("R", { name: "a", type: ["string", "null"], default: null }),
      {},
      { a: null },
    ],
    ["text as bytes", "string", "bytes", "é", Buffer.from("é")],
    [
      "a field of two names, and what there is no field for",
      record("R", { name: "a", type: "int" }, { name: "b", type: { type: "array", items: "string" } }),
      record("R", { name: "c", type: "double", aliases: ["a"] }, { name: "a", type: "long" }),
      { a: 7, b: ["x"] },
      { c: 7, a: 7 },
    ],
    [
      "a field of the name before one that had it",
      record("R", { name: "old", type: "int" }, { name: "a", type: "int" }),
      record("R", { name: "a", type: "int", aliases: ["old"] }),
      { old: 1, a: 2 },
      { a: 2 },
    ],
  ])("Avro's rules read what another definition wrote: %s", (_, writer, reader, sent, read) => {
    const [written, text] = [writer, reader].map((schema) => JSON.stringify(schema)) as [string, string];
    const container = avro<unknown>("s", { schema: written, encoding: "container" }).encode(sent);
    expect(avro("s", { schema: text, encoding: "container" }).decode?.(container)).toEqual(read);
    const datum = avro<unknown>("s", { schema: written, encoding: "datum" }).encode(sent);
    expect(avro("s", { schema: text, encoding: "datum" }).decodeWith?.(written)(datum)).toEqual(read);
  });

  test.each<[writer: unknown, reader: unknown, sent: unknown, why: string]>([
    [
      { type: "enum", name: "E", symbols: ["A", "B"] },
      { type: "enum", name: "E", symbols: ["B"] },
      "A",
      'was written as "A"',
    ],
    [record("R"), record("R", { name: "a", type: "int" }), {}, "a is not there, and has no default"],
    [record("R"), record("S"), {}, "was written as R"],
    [
      record("R", { name: "a", type: "string" }),
      record("R", { name: "a", type: ["null", "int"] }),
      { a: "x" },
      "a was written as string",
    ],
  ])("and refuse the rest, by its place: %j read as %j", (writer, reader, sent, why) => {
    const written = avro<unknown>("s", { schema: JSON.stringify(writer), encoding: "container" }).encode(sent);
    expect(() => avro("s", { schema: JSON.stringify(reader), encoding: "container" }).decode?.(written)).toThrow(why);
  });

  test("arrays and maps may come in blocks that tell their sizes, and with any names", () => {
    const items = avro("s", { schema: { type: "array", items: "int" }, encoding: "datum" });
    expect(items.decode?.(new Uint8Array([3, 4, 2, 4, 2, 6, 0]))).toEqual([1, 2, 3]);
    const map = avro<object>("s", { schema: { type: "map", values: "int" }, encoding: "datum" });
    const named = JSON.parse('{"__proto__":1,"constructor":2}') as object;
    expect(Object.entries(map.decode?.(map.encode(named)) ?? {})).toEqual(Object.entries(named));
  });

  test("a Map is a map, and a record of a class has its getters", () => {
    const map = { type: "map", values: "int" };
    expect(inJson(map, new Map([["a", 1]]))).toEqual({ a: 1 });
    expect(() => inJson(map, new Date())).toThrow("the value is object");
    class Order {
      get id(): string {
        return "7";
      }
    }
    expect(inJson(order, new Order())).toEqual({ id: "7", items: [] });
  });

  test("a default may be of any branch of its union", () => {
    const inner = record("I", { name: "n", type: ["int", "null"], default: null });
    const schema = record(
      "D",
      { name: "a", type: ["string", "null"], default: null },
      { name: "b", type: ["null", "bytes"], default: "\u00ff" },
      { name: "c", type: ["null", inner], default: null },
      { name: "d", type: { type: "array", items: "I" }, default: [] },
    );
    expect(inJson(schema, {})).toEqual({ a: null, b: { bytes: "\u00ff" }, c: null, d: [] });
    expect(inJson(schema, { a: "x", c: {}, d: [{ n: 1 }] })).toEqual({
      a: { string: "x" },
      b: { bytes: "\u00ff" },
      c: { I: { n: null } },
      d: [{ n: { int: 1 } }],
    });
    const wrong = record("W", { name: "a", type: ["string", "null"], default: 5 });
    expect(() => avro("w", { schema: wrong, encoding: "datum" })).toThrow("incompatible field default 5");
  });

  test.each<[string, schema: string, sent: unknown, read: unknown]>([
    [
      "a default that no number of JavaScript is",
      '{"type":"record","name":"R","fields":[{"name":"a","type":"long","default":9223372036854775807}]}',
      {},
      { a: 2n ** 63n - 1n },
    ],
    [
      "a default of two kinds of whole numbers",
      '{"type":"record","name":"R","fields":[{"name":"a","type":["long","int"],"default":1}]}',
      {},
      { a: 1 },
    ],
    [
      "a logical type beside the type of a field",
      '{"type":"record","name":"R","fields":[{"name":"a","type":"bytes","logicalType":"decimal","precision":4,"scale":2}]}',
      { a: "12.50" },
      { a: Buffer.of(0x04, 0xe2) },
    ],
    ["a logical type around a type", '{"type":{"type":"long"},"logicalType":"timestamp-millis"}', new Date(5), 5],
    ["a type called as what all objects have", '{"type":"record","name":"constructor","fields":[]}', {}, {}],
  ])("schemas may have %s", (_, schema, sent, read) => {
    for (const encoding of ["datum", "container", "json"] as const) {
      const { encode, decode } = avro<unknown>("s", { schema, encoding });
      expect(decode?.(encode(sent))).toEqual(read);
    }
  });

  test("a name that avsc does not allow is told", () => {
    const schema = { type: "enum", name: "E", symbols: ["A", "toString"] };
    expect(() => avro("s", { schema, encoding: "datum" })).toThrow('the package avsc allows no symbol "toString"');
  });

  test("what avsc itself takes is sent as avsc sends it", () => {
    const schema = record(
      "All",
      { name: "u", type: ["null", "int", "double"] },
      { name: "v", type: ["null", "string"], default: null },
      { name: "m", type: { type: "map", values: ["int", "string"] } },
      { name: "f", type: { type: "fixed", name: "F2", size: 2 } },
      { name: "e", type: { type: "enum", name: "E2", symbols: ["A", "B"] }, default: "B" },
      { name: "l", type: "long", default: 3 },
    );
    const type = avsc.Type.forSchema(schema as avsc.Schema);
    const values = [
      { u: null, v: "x", m: { a: 1, b: "c" }, f: Buffer.from("ab"), e: "A", l: -1 },
      { u: { double: 5 }, m: {}, f: Buffer.from("ab") },
    ];
    for (const value of values) {
      const all = avro<unknown>("all", { schema, encoding: "datum" });
      expect(Buffer.from(all.encode(value))).toEqual(type.toBuffer(value));
      expect(all.decode?.(all.encode(value))).toEqual(type.fromBuffer(type.toBuffer(value)));
      const text = avro<unknown>("all", { schema, encoding: "json" });
      expect(new TextDecoder().decode(text.encode(value))).toBe(type.toString(value));
    }
  });

  test("what is no schema, or no encoding, is a TypeError", () => {
    for (const schema of ["", "{", "[]", '{"type":"nothing"}', {}, 5, null]) {
      const error = thrown(() => avro("users", { schema: schema as object, encoding: "datum" }));
      expect(error).toBeInstanceOf(TypeError);
    }
    expect(thrown(() => avro("users", { schema: user } as never))).toBeInstanceOf(TypeError);
    expect(thrown(() => avro("users", { schema: user, encoding: "binary" as "datum" }))).toBeInstanceOf(TypeError);
  });

  test("the definition is the schema, and its text as it was written", () => {
    expect(JSON.parse(users("datum").definition ?? "")).toEqual(user);
    const text = `{ "type": "string" }`;
    expect(avro("s", { schema: text, encoding: "datum" }).definition).toBe(text);
  });

  test("bytes that are no such message do not decode", () => {
    const rubbish = new Uint8Array([0x4f, 0x62, 0x6a, 1, 2, 3]);
    for (const encoding of ["datum", "container", "json"] as const) {
      expect(() => users(encoding).decode?.(rubbish)).toThrow();
      expect(() => users(encoding).decode?.(new Uint8Array())).toThrow();
    }
    const datum = users("datum").encode(bob);
    for (const wrong of [datum.subarray(0, -1), Buffer.concat([datum, Buffer.of(0)]), Buffer.of(0, 9), Buffer.of(1)]) {
      expect(() => users("datum").decode?.(wrong)).toThrow(TypeError);
    }
    const file = users("container").encode(bob);
    for (const length of [10, file.length - 20, file.length - 1]) {
      expect(() => users("container").decode?.(file.subarray(0, length))).toThrow();
    }
  });
});
