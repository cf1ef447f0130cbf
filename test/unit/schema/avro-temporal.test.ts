/// <reference lib="esnext.temporal" />
import { afterEach, expect, expectTypeOf, test, vi } from "vitest";
import { avro } from "../../../src/entries/avro.ts";
import { createFixture } from "../../support/fixture.ts";

const { Duration, Instant, PlainDate, PlainDateTime, PlainTime, PlainYearMonth, ZonedDateTime } = Temporal;

function typeOf(logicalType: string): { type: string; logicalType: string; name?: string; size?: number } {
  return logicalType === "duration"
    ? { type: "fixed", name: "Span", size: 12, logicalType }
    : { type: /^(date|time-millis)$/.test(logicalType) ? "int" : "long", logicalType };
}

const visit = (type: unknown) => ({ type: "record", name: "Visit", fields: [{ name: "at", type }] });
const encode = (type: unknown, at: unknown) => avro("s", { schema: visit(type) }).encode({ at });
const span = (...parts: number[]) => Buffer.from(Uint32Array.from(parts).buffer);
const ms = Date.UTC(2026, 6, 1, 10);
const zoned = ZonedDateTime.from("2026-07-01T12:00:00+02:00[Europe/Berlin]");
const precise = zoned.add({ nanoseconds: 1 });

afterEach(() => {
  vi.unstubAllGlobals();
});

test.each<[string, unknown, unknown]>([
  ["timestamp-millis", zoned, ms],
  ["timestamp-millis", Instant.from("1969-12-31T23:59:59.999Z"), -1],
  ["timestamp-millis", Instant.from("1970-01-20T00:00Z"), 1_641_600_000],
  ["timestamp-micros", Instant.from("2026-07-01T10:00:00.000001Z"), ms * 1_000 + 1],
  ["timestamp-nanos", precise, BigInt(ms) * 1_000_000n + 1n],
  ["local-timestamp-millis", PlainDateTime.from("2026-07-01T10:00").withCalendar("japanese"), ms],
  ["local-timestamp-micros", PlainDateTime.from("1969-12-31T23:59:59.999999"), -1],
  ["local-timestamp-nanos", PlainDateTime.from("1970-01-01T00:00:00.000000001"), 1],
  ["date", PlainDate.from("2026-07-01").withCalendar("hebrew"), 20_635],
  ["date", PlainDate.from("-000001-12-31"), -719_529],
  ["date", PlainDate.from("+275760-09-13"), 100_000_000],
  ["time-millis", PlainTime.from("01:02:03.004"), 3_723_004],
  ["time-micros", PlainTime.from("23:59:59.999999"), 86_399_999_999],
  ["duration", Duration.from("P1Y2M3W4DT25H1M1.5S"), span(14, 25, 90_061_500)],
  ["duration", Duration.from({ microseconds: 2_000 }), span(0, 0, 2)],
  ["duration", Duration.from({ milliseconds: 2 ** 32 - 1 }), span(0, 0, 2 ** 32 - 1)],
  ["duration", span(1, 2, 3), span(1, 2, 3)],
])("writes a %s without the global Temporal (%#)", (logicalType, at, expected) => {
  vi.stubGlobal("Temporal", undefined);
  const type = typeOf(logicalType);
  const untyped = { ...type, logicalType: undefined };
  const others = ["null", "string", "bytes", { type: "map", values: "int" }];
  expect(encode(type, at)).toEqual(encode(untyped, expected));
  expect(encode([type, ...others], at)).toEqual(encode([untyped, ...others], expected));
});

test.each<[string, unknown, string]>([
  ["timestamp-millis", zoned.toPlainDateTime(), "toZonedDateTime(timeZone)"],
  ["timestamp-millis", Duration.from("PT1S"), "cannot hold a Temporal.Duration; pass a Temporal.Instant or"],
  ["local-timestamp-millis", zoned, "its toPlainDateTime()"],
  ["date", zoned.toInstant(), "toZonedDateTimeISO(timeZone).toPlainDate()"],
  ["date", PlainDateTime.from("2026-07-01T00:00"), "its toPlainDate()"],
  ["date", PlainYearMonth.from("2026-07"), "toPlainDate({ day })"],
  ["time-millis", Duration.from("PT1S"), "pass a Temporal.PlainTime"],
  ["duration", PlainTime.from("10:00"), "pass a Temporal.Duration"],
  ["timestamp-millis", precise, 'round({ smallestUnit: "millisecond"'],
  ["local-timestamp-micros", precise.toPlainDateTime(), 'round({ smallestUnit: "microsecond"'],
  ["time-millis", precise.toPlainTime(), "more fractional digits than time-millis"],
  ["timestamp-nanos", Instant.from("9999-12-31T00:00Z"), "outside the years 1677 to 2262"],
  ["duration", Duration.from("-P1D"), "negative"],
  ["duration", Duration.from("PT0.0001S"), "a fraction of a millisecond"],
  ["duration", Duration.from({ milliseconds: 2 ** 32 }), "too long"],
  ["duration", Duration.from({ years: 2 ** 30 }), "too long"],
])("rejects a %s from %s with the fix", (logicalType, at, fix) => {
  const type = typeOf(logicalType);
  for (const field of [type, ["null", type], ["null", "string", type]]) {
    expect(() => encode(field, at)).toThrow(fix);
  }
});

test("a union uses the branch with the value's meaning, and reports that branch", () => {
  const types = ["date", "duration", "timestamp-millis"].map(typeOf);
  expect(encode(types, zoned)).toEqual(encode(types, { long: ms }));
  expect(encode(types, { long: zoned })).toEqual(encode(types, { long: ms }));
  expect(() => encode(types, precise)).toThrow("more fractional digits");
});

test.each<[unknown]>([
  ["long"],
  [["null", "string"]],
  [{ type: "map", values: "long" }],
  [{ ...typeOf("duration"), size: 16 }],
])("rejects a Temporal value for %j", (type) => {
  expect(() => encode(type, Duration.from("P1D"))).toThrow("received a Temporal.Duration; convert it");
});

test("a duration that is referenced by name accepts a Duration, and decodes to its bytes", () => {
  const fields = [typeOf("duration"), "Span"].map((type, i) => ({ name: `f${i}`, type }));
  const schema = avro("s", { schema: { type: "record", name: "Plan", fields } });
  const day = Duration.from("P1D");
  expect(schema.decode?.(schema.encode({ f0: day, f1: day }))).toEqual({ f0: span(0, 1, 0), f1: span(0, 1, 0) });
});

test("a producer sends a Temporal value, and the consumer has its own payload type", async () => {
  const { danube } = await createFixture();
  const topic = "/default/visits";
  const schema = avro<{ at: Temporal.PlainDate }, { at: string }>("visits-value", { schema: visit(typeOf("date")) });
  const { send } = await danube.createProducer({ topic, schema, subscriptions: [{ name: "stats" }] });
  await send({ at: PlainDate.from("2026-07-01") });
  const received: unknown[] = [];
  for await (const { payload } of (await danube.subscribe({ topic, subscription: "stats", schema })).messages({
    limit: 1,
  })) {
    expectTypeOf(payload).toEqualTypeOf<{ at: string }>();
    received.push(payload);
  }
  expect(received).toEqual([{ at: "2026-07-01" }]);
});
