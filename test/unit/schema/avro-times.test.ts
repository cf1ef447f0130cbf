import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { createAvroTextDecoder } from "../../../src/cli/consume/avro-text.ts";
import { createAvroJsonEncoder } from "../../../src/cli/produce/avro-lines.ts";
import { avro } from "../../../src/entries/avro.ts";
import { anyAvro } from "../../support/avro-writers.ts";
import { check } from "../../support/property.ts";

const encodings = ["datum", "container", "json", "plain-json"] as const;
const time = (logicalType: string) => ({
  type: /^(date|time-millis)$/.test(logicalType) ? "int" : "long",
  logicalType,
});
const [date, millis, micros] = [time("date"), time("timestamp-millis"), time("timestamp-micros")];
const visit = (type: unknown, ...fields: object[]) => ({
  type: "record",
  name: "Visit",
  fields: [{ name: "at", type }, ...fields],
});
const day = "2026-07-01";
const instant = "2026-07-01T10:00:00.000000Z";
const ms = Date.parse(instant);

describe.each(encodings)("times with the %s encoding", (encoding) => {
  test.each<[string, number | bigint, unknown]>([
    ["date", 20_635, day],
    ["date", -1, "1969-12-31"],
    ["date", 2 ** 31 - 1, "+5881580-07-11"],
    ["date", -719_529, "-000001-12-31"],
    ["timestamp-millis", ms, ms],
    ["timestamp-micros", ms * 1_000 + 1, "2026-07-01T10:00:00.000001Z"],
    ["timestamp-micros", -1, "1969-12-31T23:59:59.999999Z"],
    ["timestamp-micros", 2n ** 63n - 1n, "+294247-01-10T04:00:54.775807Z"],
    ["timestamp-nanos", BigInt(ms) * 1_000_000n + 123_456_789n, "2026-07-01T10:00:00.123456789Z"],
    ["local-timestamp-millis", ms, "2026-07-01T10:00:00.000"],
    ["local-timestamp-millis", 2n ** 63n - 1n, "+292278994-08-17T07:12:55.807"],
    ["local-timestamp-micros", 0, "1970-01-01T00:00:00.000000"],
    ["local-timestamp-nanos", -(2n ** 63n), "1677-09-21T00:12:43.145224192"],
    ["time-micros", 2n ** 60n, 2n ** 60n],
  ])("decodes the %s %s to %s, which encodes to the same number", (logicalType, count, expected) => {
    const schema = visit(time(logicalType));
    const strings = anyAvro("s", { schema, encoding });
    const numbers = anyAvro("s", { schema, encoding, times: "number" });
    expect(strings.decode?.(strings.encode({ at: count }))).toEqual({ at: expected });
    expect(numbers.decode?.(numbers.encode({ at: expected }))).toEqual({ at: count });
  });

  const decimal = { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 };
  test.each<[unknown, unknown]>([
    [["null", date], day],
    [{ type: "array", items: ["null", micros] }, [instant, null]],
    [{ type: "map", values: date }, { due: day }],
    [[date, micros], day],
    [[date, micros], instant],
    [[date, millis], ms],
    [[micros, "double"], instant],
    [[micros, "double"], 0.5],
    [[date, "double"], { int: day }],
    [[date, "string"], { int: day }],
    [[date, "string"], day],
    [[micros, decimal], { long: instant }],
    [[micros, decimal, { type: "record", name: "Fee", fields: [{ name: "total", type: decimal }] }], { long: instant }],
  ])("decodes, prints and republishes a value of %j as %j", (type, at) => {
    const definition = JSON.stringify(visit(type, { name: "id", type: "long" }, { name: "count", type: "int" }));
    const value = { at, id: 1, count: 2 };
    const { fromJson } = createAvroJsonEncoder("s", { schema: definition });
    const schema = anyAvro("s", { schema: definition, encoding });
    expect(schema.decode?.(schema.encode(value))).toEqual(value);
    const printed = createAvroTextDecoder("s", definition).decode?.(schema.encode(value)) as string;
    expect(schema.decode?.(schema.encode(fromJson(printed, "dump", true)))).toEqual(value);
  });

  test("decodes the default of a field that the writer lacks", () => {
    const { encode, definition = "" } = anyAvro("s", { schema: visit("long"), encoding });
    const due = { name: "due", type: [date, "string"], default: 20_635 };
    const reader = anyAvro("s", { schema: visit(micros, due), encoding });
    const decode = reader.decodeWith?.(definition) ?? reader.decode;
    expect(decode?.(encode({ at: ms * 1_000 }))).toEqual({ at: instant, due: { int: day } });
  });

  test("decodes a stored number that send would reject", () => {
    const stored = anyAvro("s", { schema: visit("long"), encoding }).encode({ at: ms });
    const { encode, decode } = anyAvro("s", { schema: visit(micros), encoding });
    expect(decode?.(stored)).toEqual({ at: "1970-01-21T15:15:00.000000Z" });
    expect(decode?.(encode(decode(stored)))).toEqual(decode?.(stored));
  });
});

test("a decoded time is the one that Date computes, in all of its range", () => {
  const { encode, decode } = avro("s", { schema: time("local-timestamp-millis"), encoding: "datum" });
  return check(
    fc.property(fc.date({ noInvalidDate: true }), (at) => {
      const text = at.toISOString().slice(0, -1);
      expect(encode(text)).toEqual(avro("s", { schema: '"long"', encoding: "datum" }).encode(at.getTime()));
      expect(decode?.(encode(text))).toBe(text);
    }),
    100,
  );
});

test("rejects an unknown form of times", () => {
  expect(() => avro("s", { schema: date, encoding: "datum", times: "date" as never })).toThrow('"times"');
});

describe("a number in the wrong unit", () => {
  test.each<[string, number | bigint]>([
    ["timestamp-millis", ms / 1_000],
    ["timestamp-millis", 46_204],
    ["timestamp-micros", ms],
    ["timestamp-nanos", BigInt(ms) * 1_000n],
    ["local-timestamp-micros", ms],
    ["timestamp-millis", ms * 1_000],
    ["timestamp-millis", BigInt(ms) * 1_000_000n],
    ["timestamp-micros", BigInt(ms) * 1_000_000n],
    ["local-timestamp-millis", BigInt(ms) * 1_000n],
    ["local-timestamp-micros", BigInt(ms) * 1_000_000n],
    ["date", ms / 1_000],
    ["date", ms],
    ["time-millis", 600_000_000],
    ["time-micros", 36_000_000_000_000],
  ])("is rejected for %s: %s", (logicalType, at) => {
    const type = time(logicalType);
    for (const field of [type, ["null", type], ["null", "string", type]]) {
      const { encode } = avro("s", { schema: visit(field), encoding: "datum", times: "number" });
      expect(() => encode({ at })).toThrow(new RegExp(`at probably uses the wrong unit.*${logicalType}.*; pass a`));
    }
  });

  test.each<[string, unknown, number]>([
    ["timestamp-micros", 0, 0],
    ["timestamp-millis", -ms / 1_000, -ms / 1_000],
    ["timestamp-millis", new Date(1_500_000_000), 1_500_000_000],
    ["date", 46_204, 46_204],
    ["time-micros", ms / 1_000, ms / 1_000],
    ["time-millis", 86_400_999, 86_400_999],
  ])("is not suspected for %s: %s", (logicalType, at, count) => {
    const { encode, decode } = avro("s", { schema: time(logicalType), encoding: "datum", times: "number" });
    expect(decode?.(encode(at))).toBe(count);
  });

  const endOf9999 = 253_402_300_799_999;
  test.each<[string, string, number | bigint]>([
    ["the end of 9999", "timestamp-millis", endOf9999],
    ["the end of 9999", "timestamp-micros", BigInt(endOf9999) * 1_000n + 999n],
    ["the end of 9999", "date", 2_932_896],
    ["the last Date", "timestamp-millis", 8.64e15],
    ["the last Date", "timestamp-micros", 8_640_000_000_000_000_000n],
    ["the last Date", "date", 100_000_000],
    ["the last safe integer", "timestamp-millis", Number.MAX_SAFE_INTEGER],
    ["the last FILETIME of Windows", "timestamp-millis", 910_692_730_085_477],
    ["the last timestamp of PostgreSQL", "timestamp-millis", 9_224_318_015_999_999n],
    ["the infinity of PostgreSQL's JDBC driver", "timestamp-millis", 9_223_372_036_825_200_000n],
    ["the last date of PostgreSQL", "date", 2_145_042_905],
    ["the last long", "local-timestamp-micros", 2n ** 63n - 1n],
    ["the last int", "date", 2 ** 31 - 1],
    ["the last int", "time-millis", 2 ** 31 - 1],
  ])("is not suspected in %s as %s", (_, logicalType, at) => {
    const { encode, decode } = avro("s", { schema: time(logicalType), times: "number" });
    expect(decode?.(encode(at))).toBe(at);
  });

  test("selects the union branch whose unit it has", () => {
    const { encode, decode } = avro("s", { schema: [date, micros] });
    expect(decode?.(encode(ms * 1_000))).toBe(instant);
    expect(() => encode(ms / 1_000)).toThrow("wrong unit");
  });

  test.each([`${ms}000`, `${ms}000.0`, `${ms}000000`])("is rejected in the JSON line %s, but not in a dump", (at) => {
    const { schema, fromJson } = createAvroJsonEncoder("s", { schema: JSON.stringify(visit(millis)) });
    expect(() => schema.encode(fromJson(`{"at":${at}}`, "any"))).toThrow("wrong unit");
    const stored = avro("s", { schema: visit("long") }).encode({ at: BigInt(at.replace(".0", "")) });
    expect(schema.encode(fromJson(`{"at":${at}}`, "dump", true))).toEqual(stored);
  });

  describe.each(encodings)("in a %s message", (encoding) => {
    test.each<[string, number | bigint]>([
      ["timestamp-millis", 1_600_000_000_000_000],
      ["timestamp-millis", 1_600_000_000],
      ["timestamp-micros", 1_600_000_000_000_000_000n],
      ["date", 1_600_000_000],
      ["time-millis", 100_000_000],
    ])("is still decoded as %s: %s", (logicalType, at) => {
      const type = time(logicalType);
      const untyped = { schema: visit(["null", type.type]) };
      const typed = { schema: visit(["null", type]) };
      const stored = anyAvro("s", { ...untyped, encoding }).encode({ at });
      const payload = avro<object>("s", { ...typed, encoding, times: "number" }).decode?.(stored);
      expect(payload).toEqual({ at });
    });
  });
});
