import * as fc from "fast-check";
import { afterEach, describe, expect, test, vi } from "vitest";
import { createAvroTextDecoder } from "../../../src/cli/consume/avro-text.ts";
import { createAvroJsonEncoder } from "../../../src/cli/produce/avro-lines.ts";
import { avro } from "../../../src/entries/avro.ts";
import { createFixture, warningsOf } from "../../support/fixture.ts";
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
    "sends the UTC day in %s, and warns only if the local day may be meant",
    (timeZone) => {
      vi.stubEnv("TZ", timeZone);
      const local = new Intl.DateTimeFormat("sv", { timeZone });
      const instant = time("timestamp-millis");
      const days = { type: "array", items: ["null", record({ n: "int" }, "Inner"), date] };
      const schema = avro("s", {
        schema: record({ days, local: time("local-timestamp-millis"), instant, either: [date, instant] }),
        encoding: "datum",
      });
      return check(
        fc.property(fc.integer({ min: -9_000, max: 30_000 }), fc.nat(23), (day, hour) => {
          const at = new Date(day * msPerDay + hour * 3_600_000);
          const fields: unknown[] = [];
          const bound = schema.warning?.(schema, (_, message) =>
            fields.push(/^field "(\w+)" of R /.exec(message)?.[1]),
          );
          const data = bound?.encode({ days: [{ n: 1 }, at], local: at, instant: at, either: at } as never);
          expect(schema.decode?.(data as Uint8Array)).toMatchObject({ days: [{ n: 1 }, day], local: at.getTime() });
          expect(fields).toEqual(hour === 0 || at.toISOString().startsWith(local.format(at)) ? [] : ["days", "local"]);
        }),
        100,
      );
    },
  );

  test("emits DATE_AMBIGUOUS once per field", async () => {
    vi.stubEnv("TZ", "Asia/Tokyo");
    const { danube } = await createFixture();
    const schema = avro("s", { schema: record({ born: date }), encoding: "datum" });
    const { send } = await danube.createProducer({ topic: "/default/t", schema });
    await send({ born: "1990-07-01" });
    expect(warningsOf(danube)).toEqual([]);
    await Promise.all([1, 2].map((day) => send({ born: new Date(1990, 6, day) })));
    expect(warningsOf(danube)).toEqual(["DATE_AMBIGUOUS"]);
  });

  test.each([
    [time("timestamp-millis"), "2026-07-01T10:00:00.123456Z", "more fractional digits"],
    [time("timestamp-millis"), "2026-07-01T10:30.5Z", "received string"],
    [time("timestamp-millis"), "2026-07-01T10:00:00", "without a time zone"],
    [time("timestamp-nanos"), "9999-07-01T10:00:00Z", "out of range"],
    [time("local-timestamp-micros"), "2026-07-01T10:00:00Z", "with a time zone"],
    [date, "2026-07-01T10:00:00Z", "with a time of day"],
    [date, "2026-02-30", "does not exist"],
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
      const warn = vi.fn();
      const { schema, fromJson } = createAvroJsonEncoder(
        "s",
        { schema: nestedDecimals, encoding, decimals: "string" },
        warn,
      );
      const printer = createAvroTextDecoder("s", nestedDecimals, "string");
      return check(
        fc.property(amounts, fc.constantFrom("any", "dump"), (amount, origin) => {
          const value = filled(amount, filled(amount));
          const printed = printer.decode?.(schema.encode(value)) as string;
          expect(JSON.parse(printed)).toEqual(value);
          expect(schema.decode?.(schema.encode(fromJson(printed, origin)))).toEqual(value);
          expect(warn).not.toHaveBeenCalled();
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
        const { decode } = createAvroTextDecoder("s", schema, "string");
        for (const total of totals) {
          expect(decode?.(avro("s", { schema, encoding }).encode({ total }))).toBe(`{"total":"${total}"}`);
        }
      }
    },
  );

  test.each(["datum", "container"] as const)("%s: uses the writer's scale and the reader's defaults", (encoding) => {
    const { fields, ...rest } = record({ total: ["null", decimal(2)], raw: "bytes" });
    const schema = { ...rest, fields: [...fields, { name: "fee", type: decimal(2), default: "AB" }] };
    const reader = avro("s", { schema, encoding, decimals: "string" });
    const raw = Buffer.from("AB");
    function read(type: unknown, total: unknown): unknown {
      const { encode, definition = "" } = avro("s", { schema: record({ total: type, raw: "bytes" }), encoding });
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
  function sender(type: unknown) {
    const warnings: string[] = [];
    const options = { schema: JSON.stringify(record({ total: type })), encoding: "plain-json" } as const;
    const { schema, fromJson } = createAvroJsonEncoder("s", options, (text) => warnings.push(text));
    const send = (total: string, origin: "any" | "dump" = "any"): string =>
      JSON.parse(Buffer.from(schema.encode(fromJson(JSON.stringify({ total }), origin))).toString()).total;
    return { send, warnings };
  }

  test("is the number that it spells, is rejected, or causes one warning with the field's name", () =>
    check(
      fc.property(
        fc.oneof(fc.string(), fc.stringMatching(/^-?\d{1,5}(\.\d{1,3})?$/)),
        fc.constantFrom<unknown>(decimal(2), ["null", decimal(2)]),
        (text, type) => {
          const { send, warnings } = sender(type);
          try {
            send(text);
          } catch (error) {
            expect([String(error), warnings]).toEqual([expect.stringContaining("total must be a number"), []]);
            return;
          }
          const isNumber = Number(send(text)) === Number(text);
          expect(warnings).toEqual(isNumber ? [] : [expect.stringContaining('field "total"')]);
        },
      ),
      200,
      [["TBD", decimal(2)]],
    ));

  test("causes no warning in a dump, or in a union with a string", () => {
    const [dump, union] = [sender(decimal(2)), sender([decimal(2), "string"])];
    expect([dump.send("AB", "dump"), union.send("TBD")]).toEqual(["167.06", "TBD"]);
    expect([...dump.warnings, ...union.warnings]).toEqual([]);
  });

  test("is rejected in a dump if it has too many decimal places", () => {
    expect(() => sender(decimal(2)).send("1.125", "dump")).toThrow("at most 2 decimal places");
  });
});
