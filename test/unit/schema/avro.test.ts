import avsc from "avsc";
import { describe, expect, test } from "vitest";
import { type AvroEncoding, avro } from "../../../src/schema/avro/avro.ts";
import { anyAvro } from "../../support/avro-writers.ts";
import { thrown } from "../../support/outcomes.ts";

const user = {
  type: "record",
  name: "User",
  fields: [
    { name: "name", type: "string" },
    { name: "age", type: ["null", "int"], default: null },
  ],
};
const users = (encoding: AvroEncoding) => anyAvro<unknown>("users", { schema: user, encoding });
const bob = { name: "Bob", age: null };

describe("avro", () => {
  test.each<AvroEncoding>(["datum", "container", "json"])("round-trips values with the %s encoding", (encoding) => {
    for (const value of [bob, { name: "漢😀", age: 41 }]) {
      const encoded = users(encoding).encode(value);
      expect(users(encoding).decode?.(encoded)).toEqual(value);
    }
  });

  test("the datum encoding writes Avro binary data without framing", () => {
    // Per the specification: a string is length + UTF-8, a union is index + value, and integers are zigzag-encoded.
    expect([...users("datum").encode(bob)]).toEqual([6, 0x42, 0x6f, 0x62, 0]);
    expect(users("datum").exact).toBe(true);
    expect(avro("users", { schema: user }).encode(bob)).toEqual(users("datum").encode(bob));
  });

  test("the json encoding writes Avro JSON", () => {
    expect(new TextDecoder().decode(users("json").encode({ name: "Ann", age: 41 }))).toBe(
      '{"name":"Ann","age":{"int":41}}',
    );
  });

  test("the container encoding writes a file that avsc can read", async () => {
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

  test("decodes a container file using the embedded writer schema", () => {
    const record = (...names: string[]) => ({
      type: "record",
      name: "Pair",
      fields: names.map((name) => ({ name, type: "string" })),
    });
    const written = anyAvro("pairs", { schema: record("a", "b"), encoding: "container" }).encode({ a: "A", b: "B" });
    const { decode } = avro("pairs", { schema: record("b", "a"), encoding: "container" });
    expect(decode?.(written)).toEqual({ a: "A", b: "B" });
    const other = anyAvro("pairs", { schema: record("b", "c", "a"), encoding: "container" }).encode({
      a: "1",
      b: "2",
      c: "3",
    });
    expect(decode?.(other)).toEqual({ a: "1", b: "2" });
  });

  test("decodes a container file written by avsc", async () => {
    const encoder = new avsc.streams.BlockEncoder(user as avsc.Schema, { codec: "null" });
    const chunks: Buffer[] = [];
    encoder.on("data", (chunk: Buffer) => chunks.push(chunk));
    const done = new Promise<void>((resolve) => encoder.on("end", () => resolve()));
    encoder.end({ name: "Ann", age: 41 });
    await done;
    expect(users("container").decode?.(Buffer.concat(chunks))).toEqual({ name: "Ann", age: 41 });
  });

  test.each<[unknown, RegExp]>([
    [{}, /name must be "string", received undefined/],
    [{ name: 5 }, /name must be "string", received number/],
    [{ name: "Ann", age: "old" }, /age must be .+, received string/],
    [{ name: "Ann", age: 2 ** 40 }, /: age must be /],
    [null, /the value must be .+, received null/],
    ["Ann", /the value must be .+, received string/],
  ])("rejects the value %j and reports the error path", (value, reason) => {
    for (const encoding of ["datum", "container", "json"] as const) {
      expect(thrown(() => users(encoding).encode(value))).toMatchObject({
        code: "SCHEMA_REJECTED",
        outcome: "not-sent",
        message: expect.stringMatching(reason),
      });
    }
  });

  test("round-trips NaN and infinities", () => {
    const number = (encoding: AvroEncoding) => anyAvro<number>("n", { schema: '"double"', encoding });
    for (const value of [Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY]) {
      expect(number("datum").decode?.(number("datum").encode(value))).toBe(value);
    }
  });

  test("accepts any Uint8Array for a nested bytes field", () => {
    const schema = { type: "record", name: "R", fields: [{ name: "parts", type: { type: "array", items: "bytes" } }] };
    const parts = avro<unknown>("r", { schema, encoding: "datum" });
    const encoded = parts.encode({ parts: [new Uint8Array([1, 2]), Buffer.from([3])] });
    expect(parts.decode?.(encoded)).toEqual({ parts: [Buffer.from([1, 2]), Buffer.from([3])] });
  });

  test("round-trips longs losslessly as bigints or safe integers", () => {
    for (const encoding of ["datum", "container", "json"] as const) {
      for (const schema of ['"long"', { type: "long" }, ["null", "long"]]) {
        const longs = anyAvro<unknown>("n", { schema, encoding });
        const [lowest, highest] = [-(2n ** 63n), 2n ** 63n - 1n];
        for (const value of [10, -5, 2 ** 53 - 1, 2n ** 53n + 1n, lowest, highest]) {
          expect(longs.decode?.(longs.encode(value))).toEqual(value);
        }
        expect(longs.decode?.(longs.encode(70n))).toBe(70);
        for (const invalid of [2 ** 53, 0.5, highest + 1n, lowest - 1n, "5", Number.NaN]) {
          expect(thrown(() => longs.encode(invalid))).toMatchObject({ code: "SCHEMA_REJECTED" });
        }
      }
    }
    const text = anyAvro<unknown>("n", { schema: { type: "array", items: ["long", "string"] }, encoding: "json" });
    const encoded = text.encode([2n ** 60n, "long 12345678901234567890", '"']);
    expect(new TextDecoder().decode(encoded)).toBe(
      '[{"long":1152921504606846976},{"string":"long 12345678901234567890"},{"string":"\\""}]',
    );
    expect(text.decode?.(encoded)).toEqual([2n ** 60n, "long 12345678901234567890", '"']);
  });

  const record = (name: string, ...fields: object[]) => ({ type: "record", name, fields });
  /** Encodes a value with Avro's JSON encoding, which names union branches. */
  const encodeAsJson = (schema: unknown, value: unknown) =>
    JSON.parse(
      new TextDecoder().decode(anyAvro("s", { schema: JSON.stringify(schema), encoding: "json" }).encode(value)),
    );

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
  ])("for the union %j, encodes %o as %j", (schema, value, sent) => {
    expect(encodeAsJson(schema, value)).toEqual(sent);
  });

  test("reports the closest branch when no union branch matches", () => {
    const schema = ["null", record("A", { name: "a", type: record("B", { name: "b", type: "int" }) })];
    const encode = (value: unknown) => avro("s", { schema, encoding: "datum" }).encode(value);
    expect(() => encode({ a: { b: "x" } })).toThrow('a.b must be "int", received string');
    expect(() => encode(5)).toThrow(/the value must be \[.+\], received number/);
  });

  const order = record(
    "Order",
    { name: "id", type: "string" },
    { name: "items", type: { type: "array", items: record("Item", { name: "sku", type: "string" }) }, default: [] },
  );

  test("rejects unknown fields, or omits them with strict: false", () => {
    const value = { id: "1", totl: 5, gone: undefined, items: [{ sku: "a" }, { sku: "b", price: 1 }] };
    const lenient = avro<unknown>("orders", { schema: order, encoding: "datum", strict: false });
    expect(lenient.encode(value)).toEqual(lenient.encode({ id: "1", items: [{ sku: "a" }, { sku: "b" }] }));

    const strict = avro<unknown>("orders", { schema: order, encoding: "datum" });
    expect(thrown(() => strict.encode(value))).toMatchObject({
      code: "SCHEMA_REJECTED",
      outcome: "not-sent",
      message:
        "the message does not match schema orders: totl is not a field of Order; to omit unknown fields, set strict: false",
    });
    expect(() => strict.encode({ ...value, totl: undefined })).toThrow("items.1.price is not a field of Item");
    expect(strict.encode({ ...value, totl: undefined, items: [] })).toBeInstanceOf(Uint8Array);
    expect(() => avro("orders", { schema: order, encoding: "datum", strict: 1 as never })).toThrow('"strict"');
  });

  test("accepts both JavaScript values and underlying Avro values for logical types", () => {
    const logical = (type: string | object, logicalType: string, overrides = {}) => ({
      ...(typeof type === "string" ? { type } : type),
      logicalType,
      ...overrides,
    });
    const at = new Date("1969-12-31T23:59:59.999Z");
    const uuid = "00112233-4455-6677-8899-aabbccddeeff";
    const money = logical("bytes", "decimal", { precision: 9, scale: 2 });
    const sent: [schema: unknown, value: unknown, raw: unknown][] = [
      [logical("int", "date"), new Date("1969-12-31"), -1],
      [logical("int", "date"), 19_000, 19_000],
      [logical("long", "timestamp-millis"), at, -1],
      [logical("long", "timestamp-micros"), at, -1_000],
      [logical("long", "timestamp-nanos"), at, -1_000_000],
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
      expect([schema, encodeAsJson(schema, value)]).toEqual([schema, raw]);
    }
    for (const [schema, invalid] of [
      [money, "12.345"],
      [money, "much"],
      [logical("long", "timestamp-millis"), new Date(Number.NaN)],
      [{ type: "long" }, at],
    ]) {
      expect(() => encodeAsJson(schema, invalid)).toThrow(/must be .+, received /);
    }
  });

  test("encodes decimals exactly from any numeric notation", () => {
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
      expect([value, [...Buffer.from(encodeAsJson(money(scale), value), "latin1")]]).toEqual([value, unscaled]);
    }
    for (const invalid of ["0.5", "5e-1", "1e999999999", "", ".", "e5"]) {
      expect(() => encodeAsJson(money(0), invalid)).toThrow("a number with at most 0 decimal places");
    }
  });

  test("parses ISO 8601 dates and timestamps without losing precision", () => {
    const sent: [string, string, number][] = [
      ["date", "2026-07-01", 20_635],
      ["timestamp-millis", "1969-12-31T23:59:59.999Z", -1],
      ["timestamp-micros", "1970-01-01T01:00:00.000001+01:00", 1],
      ["timestamp-nanos", "1969-12-31T23:59:59.999999999Z", -1],
      ["local-timestamp-millis", "1970-01-01T00:01", 60_000],
    ];
    const typeOf = (logicalType: string) => ({ type: logicalType === "date" ? "int" : "long", logicalType });
    for (const [logicalType, text, value] of sent) {
      expect([text, encodeAsJson(typeOf(logicalType), text)]).toEqual([text, value]);
    }
    for (const [logicalType, invalid] of [
      ["date", "2026-02-31"],
      ["date", "2026-07-01T10:00:00Z"],
      ["timestamp-millis", "2026-07-01T10:00:00"],
      ["timestamp-millis", "2026-07-01T10:00:00.123456Z"],
      ["local-timestamp-millis", "2026-07-01T10:00:00Z"],
      ["timestamp-millis", "yesterday"],
    ] as const) {
      expect(() => encodeAsJson(typeOf(logicalType), invalid)).toThrow(
        /must be (a Date, )?a string like "2026.+ \(Avro type "(int|long)"\), received (string|a date|a time)/,
      );
    }
    // In a union, a string prefers the string branch, and a Date prefers the branch that keeps its time of day.
    expect(encodeAsJson([typeOf("date"), "string"], "2026-07-01")).toEqual({ string: "2026-07-01" });
    expect(encodeAsJson([typeOf("date"), typeOf("timestamp-millis")], new Date(5))).toEqual({ long: 5 });
  });

  test("encodes a union value with or without an explicit branch name", () => {
    const user = { ...record("User", { name: "age", type: "int", default: 0 }), namespace: "com.shop" };
    const wrappedUser = { "com.shop.User": { age: 7 } };
    for (const value of [{ age: 7 }, { User: { age: 7 } }, wrappedUser]) {
      expect(encodeAsJson(["null", user], value)).toEqual(wrappedUser);
    }
    expect(() =>
      encodeAsJson(record("O", { name: "buyer", type: ["null", user] }), { buyer: { User: { age: "x" } } }),
    ).toThrow('buyer.age must be "int", received string');
  });

  test("rejects values that the Avro type cannot represent", () => {
    expect(() => encodeAsJson("string", "\ud800")).toThrow('must be "string", received ');
    expect(() => encodeAsJson("float", 1e300)).toThrow('must be "float", received ');
    for (const other of ["toString", ["A"]]) {
      expect(() => encodeAsJson({ type: "enum", name: "E", symbols: ["A"] }, other)).toThrow(/must be .+, received /);
    }
  });

  test.each<[string, writer: unknown, reader: unknown, sent: unknown, read: unknown]>([
    [
      "an exact branch is preferred over a promotable one",
      ["string", "bytes"],
      ["string", "bytes", "null"],
      Buffer.of(255),
      Buffer.of(255),
    ],
    ["a changed namespace", { ...record("R"), namespace: "a" }, { ...record("R"), namespace: "b" }, {}, {}],
    [
      "record and field aliases",
      record("R", { name: "a", type: "int" }),
      { ...record("S", { name: "b", type: "long", aliases: ["a"] }), aliases: ["R"] },
      { a: 5 },
      { b: 5 },
    ],
    [
      "an enum symbol known to the reader",
      { type: "enum", name: "E", symbols: ["A", "B"] },
      { type: "enum", name: "E", symbols: ["B"] },
      "B",
      "B",
    ],
    [
      "an enum default",
      { type: "enum", name: "E", symbols: ["A", "B"] },
      { type: "enum", name: "E", symbols: ["B"], default: "B" },
      "A",
      "B",
    ],
    ["a union branch known to the reader", ["null", "string", "int"], ["null", "double"], 5, 5],
    [
      "a default that matches a later union branch",
      record("R"),
      record("R", { name: "a", type: ["null", "string"], default: "x" }),
      {},
      { a: "x" },
    ],
    [
      "a null default",
      record("R"),
      record("R", { name: "a", type: ["string", "null"], default: null }),
      {},
      { a: null },
    ],
    ["string promoted to bytes", "string", "bytes", "é", Buffer.from("é")],
    [
      "one writer field read by name and by alias, and a removed field",
      record("R", { name: "a", type: "int" }, { name: "b", type: { type: "array", items: "string" } }),
      record("R", { name: "c", type: "double", aliases: ["a"] }, { name: "a", type: "long" }),
      { a: 7, b: ["x"] },
      { c: 7, a: 7 },
    ],
    [
      "a field name is preferred over an alias",
      record("R", { name: "old", type: "int" }, { name: "a", type: "int" }),
      record("R", { name: "a", type: "int", aliases: ["old"] }),
      { old: 1, a: 2 },
      { a: 2 },
    ],
  ])("applies Avro schema resolution: %s", (_, writer, reader, sent, read) => {
    const [written, text] = [writer, reader].map((schema) => JSON.stringify(schema)) as [string, string];
    const container = anyAvro<unknown>("s", { schema: written, encoding: "container" }).encode(sent);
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
    [record("R"), record("R", { name: "a", type: "int" }), {}, "a is missing and has no default"],
    [record("R"), record("S"), {}, "was written as R"],
    [
      record("R", { name: "a", type: "string" }),
      record("R", { name: "a", type: ["null", "int"] }),
      { a: "x" },
      'a must be ["null","int"], but was written as string',
    ],
  ])("fails to resolve the writer schema %j against the reader schema %j", (writer, reader, sent, reason) => {
    const written = anyAvro<unknown>("s", { schema: JSON.stringify(writer), encoding: "container" }).encode(sent);
    expect(() => avro("s", { schema: JSON.stringify(reader), encoding: "container" }).decode?.(written)).toThrow(
      reason,
    );
  });

  test("decodes size-prefixed array blocks and arbitrary map keys", () => {
    const items = avro("s", { schema: { type: "array", items: "int" }, encoding: "datum" });
    expect(items.decode?.(new Uint8Array([3, 4, 2, 4, 2, 6, 0]))).toEqual([1, 2, 3]);
    const map = avro<object>("s", { schema: { type: "map", values: "int" }, encoding: "datum" });
    const reservedKeys = JSON.parse('{"__proto__":1,"constructor":2}') as object;
    expect(Object.entries(map.decode?.(map.encode(reservedKeys)) ?? {})).toEqual(Object.entries(reservedKeys));
  });

  test("accepts Map objects as maps and class instances as records", () => {
    const map = { type: "map", values: "int" };
    expect(encodeAsJson(map, new Map([["a", 1]]))).toEqual({ a: 1 });
    expect(() => encodeAsJson(map, new Date())).toThrow(/the value must be .+, received object/);
    class Order {
      get id(): string {
        return "7";
      }
    }
    expect(encodeAsJson(order, new Order())).toEqual({ id: "7", items: [] });
  });

  test("accepts a union default that matches any branch", () => {
    const inner = record("I", { name: "n", type: ["int", "null"], default: null });
    const schema = record(
      "D",
      { name: "a", type: ["string", "null"], default: null },
      { name: "b", type: ["null", "bytes"], default: "\u00ff" },
      { name: "c", type: ["null", inner], default: null },
      { name: "d", type: { type: "array", items: "I" }, default: [] },
    );
    expect(encodeAsJson(schema, {})).toEqual({ a: null, b: { bytes: "\u00ff" }, c: null, d: [] });
    expect(encodeAsJson(schema, { a: "x", c: {}, d: [{ n: 1 }] })).toEqual({
      a: { string: "x" },
      b: { bytes: "\u00ff" },
      c: { I: { n: null } },
      d: [{ n: { int: 1 } }],
    });
    const invalid = record("W", { name: "a", type: ["string", "null"], default: 5 });
    expect(() => avro("w", { schema: invalid, encoding: "datum" })).toThrow("incompatible field default 5");
  });

  test.each<[string, schema: string, sent: unknown, read: unknown]>([
    [
      "a long default beyond the safe integer range",
      '{"type":"record","name":"R","fields":[{"name":"a","type":"long","default":9223372036854775807}]}',
      {},
      { a: 2n ** 63n - 1n },
    ],
    [
      "a default for a union of long and int",
      '{"type":"record","name":"R","fields":[{"name":"a","type":["long","int"],"default":1}]}',
      {},
      { a: 1 },
    ],
    [
      "a logical type declared on the field",
      '{"type":"record","name":"R","fields":[{"name":"a","type":"bytes","logicalType":"decimal","precision":4,"scale":2}]}',
      { a: "12.50" },
      { a: "12.50" },
    ],
    [
      "a logical type on a nested type object",
      '{"type":{"type":"long"},"logicalType":"timestamp-millis"}',
      new Date(50),
      50,
    ],
    [
      "an omitted field named after an Object.prototype member",
      '{"type":"record","name":"R","fields":[{"name":"valueOf","type":"int","default":1}]}',
      {},
      { valueOf: 1 },
    ],
    ["a type named after an Object.prototype member", '{"type":"record","name":"constructor","fields":[]}', {}, {}],
  ])("supports schemas with %s", (_, schema, sent, read) => {
    for (const encoding of ["datum", "container", "json"] as const) {
      const { encode, decode } = anyAvro<unknown>("s", { schema, encoding });
      expect(decode?.(encode(sent))).toEqual(read);
    }
  });

  test("reports an enum symbol that avsc does not support", () => {
    const schema = { type: "enum", name: "E", symbols: ["A", "toString"] };
    expect(() => avro("s", { schema, encoding: "datum" })).toThrow('avsc does not support the enum symbol "toString"');
  });

  test("produces the same output as avsc for values that avsc accepts", () => {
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
      const text = anyAvro<unknown>("all", { schema, encoding: "json" });
      expect(new TextDecoder().decode(text.encode(value))).toBe(type.toString(value));
    }
  });

  test("throws a TypeError for an invalid schema or encoding", () => {
    for (const schema of ["", "{", "[]", '{"type":"nothing"}', {}, 5, null]) {
      const error = thrown(() => avro("users", { schema: schema as object, encoding: "datum" }));
      expect(error).toBeInstanceOf(TypeError);
    }
    expect(thrown(() => avro("users", { schema: user, encoding: "binary" as "datum" }))).toBeInstanceOf(TypeError);
  });

  test("exposes the Avro schema as the definition to register", () => {
    expect(JSON.parse(users("datum").definition ?? "")).toEqual(user);
    const text = `{ "type": "string" }`;
    expect(avro("s", { schema: text, encoding: "datum" }).definition).toBe(text);
  });

  test("throws when decoding malformed input", () => {
    const malformed = new Uint8Array([0x4f, 0x62, 0x6a, 1, 2, 3]);
    for (const encoding of ["datum", "container", "json"] as const) {
      expect(() => users(encoding).decode?.(malformed)).toThrow();
      expect(() => users(encoding).decode?.(new Uint8Array())).toThrow();
    }
    const datum = users("datum").encode(bob);
    for (const invalid of [
      datum.subarray(0, -1),
      Buffer.concat([datum, Buffer.of(0)]),
      Buffer.of(0, 9),
      Buffer.of(1),
    ]) {
      expect(() => users("datum").decode?.(invalid)).toThrow(TypeError);
    }
    const file = users("container").encode(bob);
    for (const length of [10, file.length - 20, file.length - 1]) {
      expect(() => users("container").decode?.(file.subarray(0, length))).toThrow();
    }
  });
});

test("does not read a union branch as its sibling in another namespace", () => {
  const event = (name: string, ...fields: string[]) => ({
    type: "record",
    name,
    fields: fields.map((name) => ({ name, type: "int" })),
  });
  const union = (...schema: object[]) => anyAvro("s", { schema, encoding: "container" });
  const writer = union(event("created.Event", "id"), event("deleted.Event", "id"));
  const data = writer.encode({ "created.Event": { id: 1 } });
  const changed = event("created.Event", "id", "at");

  const reader = union(changed, event("deleted.Event", "id"));
  expect(() => reader.decode?.(data)).toThrow("at is missing");
  expect(reader.compare?.(reader.definition ?? "", writer.definition ?? "")).toHaveLength(1);
  expect(union(changed, event("legacy.Event", "id")).decode?.(data)).toEqual({ "legacy.Event": { id: 1 } });
  const successor = { ...event("deleted.Event", "id"), aliases: ["created.Event"] };
  expect(union(changed, successor).decode?.(data)).toEqual({ "deleted.Event": { id: 1 } });
});
