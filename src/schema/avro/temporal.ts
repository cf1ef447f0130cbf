import { classOf } from "../../lib/cross-realm.ts";
import { Buffer } from "./buffer.ts";
import { isLocal, parseIsoNanos } from "./time-strings.ts";
import { isTimeOfDay, isTimestamp, unitName, unitOf } from "./time-units.ts";

// Converts Temporal values. They are recognized by their tags, so polyfills work, and the runtime needs no `Temporal`.

/** Nanoseconds per unit of a `PlainTime`. A `Duration` has the same members in the plural. */
// biome-ignore format: a table
const clockUnits = {
  hour: 3_600_000_000_000n, minute: 60_000_000_000n, second: 1_000_000_000n,
  millisecond: 1_000_000n, microsecond: 1_000n, nanosecond: 1n,
} as const;

/** The members that are read. Each class has only some of them. */
interface TemporalValue extends Readonly<Record<"years" | "months" | "weeks" | "days", number>> {
  readonly epochNanoseconds: bigint;
  readonly sign: number;
  toString(options: { calendarName: "never" }): string;
}

/** A value of the underlying type, or why there is none. `hasMeaning` is set if the class is right for the type. */
export type TemporalConversion =
  { readonly value: unknown } | { readonly problem: string; readonly hasMeaning: boolean };

/** Returns the class of a Temporal value, such as `"Instant"`, and `undefined` for any other value. */
export function temporalClassOf(input: unknown): string | undefined {
  const tag = typeof input === "object" ? classOf(input) : "";
  return tag.startsWith("Temporal.") ? tag.slice("Temporal.".length) : undefined;
}

/** Returns the class that has the meaning of a logical type. */
function classFor(logicalType: string): string | undefined {
  if (isTimestamp(logicalType)) {
    return isLocal(logicalType) ? "PlainDateTime" : "Instant";
  }
  if (isTimeOfDay(logicalType)) {
    return "PlainTime";
  }
  return logicalType === "date" ? "PlainDate" : logicalType === "duration" ? "Duration" : undefined;
}

/** The calls that convert to each class, by the class of the value. */
const conversions: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  Instant: { PlainDateTime: "toZonedDateTime(timeZone)", PlainDate: "toZonedDateTime(timeZone)" },
  PlainDateTime: {
    Instant: "toZonedDateTimeISO(timeZone).toPlainDateTime()",
    ZonedDateTime: "toPlainDateTime()",
    PlainDate: "toPlainDateTime(time)",
  },
  PlainDate: {
    Instant: "toZonedDateTimeISO(timeZone).toPlainDate()",
    ZonedDateTime: "toPlainDate()",
    PlainDateTime: "toPlainDate()",
    PlainYearMonth: "toPlainDate({ day })",
    PlainMonthDay: "toPlainDate({ year })",
  },
  PlainTime: {
    Instant: "toZonedDateTimeISO(timeZone).toPlainTime()",
    ZonedDateTime: "toPlainTime()",
    PlainDateTime: "toPlainTime()",
  },
};

/** Converts a Temporal value for a logical type. Returns `undefined` for other values, and for types that are no time. */
export function convertTemporal(logicalType: string, input: unknown): TemporalConversion | undefined {
  const actual = temporalClassOf(input);
  const expected = actual && classFor(logicalType);
  if (!actual || !expected) {
    return undefined;
  }
  if ((actual === "ZonedDateTime" ? "Instant" : actual) !== expected) {
    const call = conversions[expected]?.[actual];
    const classes = expected === "Instant" ? "Instant or Temporal.ZonedDateTime" : expected;
    const fix = `pass a Temporal.${classes}${call ? `, such as the result of its ${call}` : ""}`;
    return {
      problem: `has the type ${logicalType}, which cannot hold a Temporal.${actual}; ${fix}`,
      hasMeaning: false,
    };
  }
  const value = input as TemporalValue;
  const result = expected === "Duration" ? encodeDuration(value) : toCount(logicalType, nanosOf(logicalType, value));
  return typeof result === "string"
    ? { problem: `is a Temporal.${actual} ${result}`, hasMeaning: true }
    : { value: result };
}

function nanosOf(logicalType: string, value: TemporalValue): bigint {
  if (isTimeOfDay(logicalType)) {
    return clockNanos(value, "");
  }
  // The string has the ISO date, whereas `year`, `month` and `day` are those of the value's calendar.
  return logicalType === "date" || isLocal(logicalType)
    ? (parseIsoNanos(logicalType, value.toString({ calendarName: "never" })) as bigint)
    : value.epochNanoseconds;
}

function clockNanos(value: object, suffix: "" | "s"): bigint {
  return Object.entries(clockUnits).reduce(
    (sum, [name, nanos]) => sum + BigInt(Reflect.get(value, `${name}${suffix}`)) * nanos,
    0n,
  );
}

/** Returns the number of the type's units, or the problem. */
function toCount(logicalType: string, nanos: bigint): number | bigint | string {
  const unit = unitOf(logicalType);
  if (nanos % unit !== 0n) {
    const fix = `round({ smallestUnit: "${unitName(logicalType)}", roundingMode: "floor" })`;
    return `with more fractional digits than ${logicalType} can store; call its ${fix}`;
  }
  const count = nanos / unit;
  if (BigInt.asIntN(64, count) !== count) {
    return `outside the years 1677 to 2262, which ${logicalType} can store; use a type with a coarser unit`;
  }
  return Number.isSafeInteger(Number(count)) ? Number(count) : count;
}

/**
 * Returns the months, days and milliseconds as unsigned 32-bit integers, or the problem. Hours do not become days,
 * because a day does not always have 24 hours.
 */
function encodeDuration(duration: TemporalValue): Buffer | string {
  if (duration.sign < 0) {
    return "that is negative, which duration cannot store; call its abs(), and store the sign in another field";
  }
  const nanos = clockNanos(duration, "s");
  if (nanos % clockUnits.millisecond !== 0n) {
    return "with a fraction of a millisecond, which duration cannot store; call its with({ microseconds: 0, nanoseconds: 0 })";
  }
  const { years, months, weeks, days } = duration;
  const parts = [years * 12 + months, weeks * 7 + days, Number(nanos / clockUnits.millisecond)];
  if (parts.some((part) => part >= 2 ** 32)) {
    return "that is too long: duration stores fewer than 2^32 months, days and milliseconds (1,193 hours) each; express it in larger units, such as days";
  }
  const bytes = Buffer.alloc(12);
  for (const [i, part] of parts.entries()) {
    bytes.writeUInt32LE(part, 4 * i);
  }
  return bytes;
}
