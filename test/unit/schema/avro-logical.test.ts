import * as fc from "fast-check";
import { afterEach, describe, expect, test, vi } from "vitest";
import { createAvroTextDecoder } from "../../../src/cli/consume/avro-text.ts";
import { createAvroJsonEncoder } from "../../../src/cli/produce/avro-lines.ts";
import { avro } from "../../../src/entries/avro.ts";
import type { JsonOrigin } from "../../../src/schema/avro/values.ts";
import { anyAvro } from "../../support/avro-writers.ts";
import { check } from "../../support/property.ts";

const record = (fields: object, name = "R") => ({
  type: "record",
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
});
const decimal = (scale: number) => ({ type: "bytes", logicalType: "decimal", precision: 30, scale });
const date = { type: "int", logicalType: "date" };
const time = (logicalType: string) => ({ type: "long", logicalType });
const msPerDay = 86_400_000;

afterEach(() => {
  vi.unstubAllEnvs();
});

describe("dates", () => {
  test.each(["UTC", "Europe/Berlin", "America/Los_Angeles", "Pacific/Kiritimati"])(
    "accepts a Date for a date only at midnight UTC in %s",
    (timeZone) => {
      vi.stubEnv("TZ", timeZone);
      const { encode, decode } = avro("s", {
        schema: record({ day: ["null", date], either: [date, time("timestamp-millis")] }),
        encoding: "datum",
      });
      return check(
        fc.property(fc.integer({ min: -9_000, max: 30_000 }), fc.integer({ min: 1, max: 23 }), (day, hour) => {
          const [midnight, at] = [0, hour].map((hours) => new Date(day * msPerDay + hours * 3_600_000));
          expect(decode?.(encode({ day: midnight, either: at }))).toEqual({
            day: midnight?.toISOString().slice(0, 10),
            either: Number(at),
          });
          expect(() => encode({ day: at, either: at })).toThrow("not midnight UTC");
        }),
        100,
      );
    },
  );

  test.each([
    [time("timestamp-millis"), "2026-07-01T10:00:00.123456Z", "more fractional digits"],
    [time("timestamp-millis"), "2026-07-01T10:30.5Z", "received string"],
    [time("timestamp-millis"), "2026-07-01T10:00:00", "without a time zone"],
    [time("timestamp-nanos"), "9999-07-01T10:00:00Z", "out of range"],
    [time("local-timestamp-micros"), "2026-07-01T10:00:00Z", "with a time zone"],
    [date, "2026-07-01T10:00:00Z", "with a time of day"],
    [date, "2026-02-30", "does not exist"],
    [date, new Date("2026-06-30T22:00:00Z"), "pass a string for the time zone that you mean"],
    [time("local-timestamp-millis"), new Date(0), 'must be a string like "2026-07-01T10:00:00", or milliseconds'],
    [time("local-timestamp-nanos"), new Date(1), "a Date, whose time of day depends on the time zone"],
    [date, new Date(Number.NaN), "an invalid Date"],
  ])("reports why %j rejects %s", (type, at, cause) => {
    for (const field of [type, ["null", type]]) {
      expect(() => avro("s", { schema: record({ at: field }), encoding: "datum" }).encode({ at })).toThrow(cause);
    }
  });
});

describe("decimals as strings", () => {
  const amounts = fc
    .tuple(fc.oneof(fc.bigInt(-300n, 300n), fc.bigInt(-(10n ** 27n), 10n ** 27n)), fc.nat(99))
    .map(([units, cents]) => `${units}.${String(cents).padStart(2, "0")}`);
  const nestedDecimals = JSON.stringify(
    record({
      plain: decimal(2),
      fixed: { ...decimal(2), type: "fixed", name: "Money", size: 16 },
      list: { type: "array", items: ["null", "Money"] },
      map: ["null", { type: "map", values: decimal(2) }],
      orText: [decimal(2), "string"],
      orBytes: ["Money", "bytes"],
      next: ["null", "R"],
    }),
  );
  const filled = (amount: string, next: unknown = null) => ({
    plain: amount,
    fixed: amount,
    list: [null, amount],
    map: { a: amount },
    orText: { bytes: amount },
    orBytes: { Money: amount },
    next,
  });

  test.each(["datum", "container", "json", "plain-json"] as const)(
    "%s: decodes, prints and republishes every amount as it was sent",
    { tags: "sampled" },
    (encoding) => {
      const { schema, fromJson } = createAvroJsonEncoder("s", { schema: nestedDecimals });
      const { encode } = anyAvro("s", { schema: nestedDecimals, encoding });
      const printer = createAvroTextDecoder("s", nestedDecimals);
      return check(
        fc.property(amounts, fc.constantFrom("any", "dump"), (amount, origin) => {
          const value = filled(amount, filled(amount));
          const printed = printer.decode?.(encode(value)) as string;
          expect(JSON.parse(printed)).toEqual(value);
          expect(schema.decode?.(schema.encode(fromJson(printed, origin)))).toEqual(value);
        }),
        50,
      );
    },
  );

  test.each(["json", "plain-json"] as const)(
    "the CLI detects the %s encoding of a record without unions",
    (encoding) => {
      for (const [scale, totals] of [
        [2, ["125.94", "0.53", "12.30"]],
        [0, ["5", "53", "12594"]],
      ] as const) {
        const schema = JSON.stringify(record({ total: decimal(scale) }));
        const { decode } = createAvroTextDecoder("s", schema, { decimals: "string" });
        for (const total of totals) {
          expect(decode?.(anyAvro("s", { schema, encoding }).encode({ total }))).toBe(`{"total":"${total}"}`);
        }
      }
    },
  );

  test.each(["datum", "container"] as const)("%s: uses the writer's scale and the reader's defaults", (encoding) => {
    const { fields, ...rest } = record({ total: ["null", decimal(2)], raw: "bytes" });
    const schema = { ...rest, fields: [...fields, { name: "fee", type: decimal(2), default: "AB" }] };
    const reader = anyAvro("s", { schema, encoding, decimals: "string" });
    const raw = Buffer.from("AB");
    function read(type: unknown, total: unknown): unknown {
      const { encode, definition = "" } = anyAvro("s", { schema: record({ total: type, raw: "bytes" }), encoding });
      return (reader.decodeWith?.(definition) ?? reader.decode)?.(encode({ total, raw }));
    }
    expect(read(decimal(3), "-0.125")).toEqual({ total: "-0.125", raw, fee: "167.06" });
    expect(read(decimal(0), 7)).toEqual({ total: "7", raw, fee: "167.06" });
    expect(() => read("string", "12.30")).toThrow("total must be a decimal, but was written as string");
    expect(() => read(decimal(1e9), raw)).toThrow("decoded values");
    expect(() => read(decimal(2), Buffer.alloc(5_000, 1))).toThrow("limit of 4096 bytes");
  });
});

describe("a string for a decimal in JSON input", () => {
  function send(total: unknown, origin: JsonOrigin, type: unknown = decimal(2)): string {
    const options = { schema: JSON.stringify(record({ total: type })), encoding: "plain-json" } as const;
    const { fromJson } = createAvroJsonEncoder("s", options);
    const schema = anyAvro("s", options);
    return JSON.parse(Buffer.from(schema.encode(fromJson(JSON.stringify({ total }), origin))).toString()).total;
  }

  test("is the number that it spells, or is rejected", () =>
    check(
      fc.property(
        fc.oneof(fc.string(), fc.stringMatching(/^-?\d{1,5}(\.\d{1,3})?$/)),
        fc.constantFrom<unknown>(decimal(2), ["null", decimal(2)]),
        (text, type) => {
          let sent: string;
          try {
            sent = send(text, "any", type);
          } catch (error) {
            expect(String(error)).toContain("total must be a number");
            return;
          }
          expect(Number(sent) - Number(text)).toBe(0);
        },
      ),
      200,
    ));

  test.each<[unknown, JsonOrigin, string]>([
    ["12", "any", "12.00"],
    ["12", "dump", "12.00"],
    ["AB", "dump", "167.06"],
    ["12", "avro", "125.94"],
    ["1.5", "avro", "32230.93"],
    ["TBD", "avro", "55219.88"],
    [12.3, "avro", "12.30"],
  ])("reads %j of the origin %s as %s", (total, origin, amount) => {
    expect(send(total, origin)).toBe(amount);
  });

  test.each<[string, JsonOrigin, RegExp]>([
    ["TBD", "any", /pass --avro-decimals bytes$/],
    ["1.125", "any", /at most 2 decimal places.*received string$/],
    ["1.125", "dump", /at most 2 decimal places/],
    ["AB", "plain", /received string$/],
    ["12.30", "avro", /may be an amount or its bytes/],
  ])("rejects %j of the origin %s", (total, origin, message) => {
    expect(() => send(total, origin)).toThrow(message);
  });

  test("stays a string in a union with a string", () => {
    expect(send("TBD", "any", [decimal(2), "string"])).toBe("TBD");
  });
});
