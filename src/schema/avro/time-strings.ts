import type avsc from "avsc";
import { isTimestamp, unitOf } from "./time-units.ts";

// Converts between Avro's dates and timestamps and ISO 8601 strings.

/** The logical type of each `int` or `long` type that is decoded as a string. */
export type TimeTypes = ReadonlyMap<avsc.Type, string>;

/** Whether `new Date()` would misread the number of a logical type. It reads only `timestamp-millis` correctly. */
export function hasTimeString(logicalType: string): boolean {
  return logicalType === "date" || (isTimestamp(logicalType) && logicalType !== "timestamp-millis");
}

export function isLocal(logicalType: string): boolean {
  return logicalType.startsWith("local");
}

/** Returns a decoded value as a string if its type is one of `times`, and otherwise unchanged. */
export function withTimeString(times: TimeTypes | undefined, type: avsc.Type, value: unknown): unknown {
  const logicalType = times?.get(type);
  return logicalType === undefined ? value : formatTime(logicalType, value as number | bigint);
}

/** The types that are written as strings, in JSON at least. */
const textTypes: readonly string[] = ["string", "enum", "bytes", "fixed"];

/** Whether a union's value is wrapped with its branch name. A time would otherwise be taken for a branch of text. */
export function isWrapped(times: TimeTypes | undefined, union: avsc.Type, branch: avsc.Type): boolean {
  const { typeName, types } = union as avsc.types.WrappedUnionType;
  return (
    typeName === "union:wrapped" ||
    (times?.has(branch) === true && types.some((type) => textTypes.includes(type.typeName)))
  );
}

// Avro's types reach further than a Date, and their extremes often stand for "never". The calendar repeats every 400
// years, so a time is moved into the range of a Date by whole cycles.
const yearsPerCycle = 400;
const nanosPerCycle = 146_097n * 86_400_000_000_000n;

/** Writes all digits of the unit, so that the strings of one field sort by time. */
function formatTime(logicalType: string, count: number | bigint): string {
  const unit = unitOf(logicalType);
  const nanos = BigInt(count) * unit;
  const inCycle = ((nanos % nanosPerCycle) + nanosPerCycle) % nanosPerCycle;
  const iso = new Date(Number(inCycle / 1_000_000n)).toISOString();
  const year = formatYear(Number(iso.slice(0, 4)) + Number((nanos - inCycle) / nanosPerCycle) * yearsPerCycle);
  if (logicalType === "date") {
    return `${year}${iso.slice(4, 10)}`;
  }
  const fraction = String((inCycle % 1_000_000_000n) / unit).padStart(String(999_999_999n / unit).length, "0");
  return `${year}${iso.slice(4, 20)}${fraction}${isLocal(logicalType) ? "" : "Z"}`;
}

/** Like `toISOString`, writes a sign and six or more digits if four are not enough. */
function formatYear(year: number): string {
  return year >= 0 && year <= 9_999
    ? String(year).padStart(4, "0")
    : `${year < 0 ? "-" : "+"}${String(Math.abs(year)).padStart(6, "0")}`;
}

/** Excludes a fraction of a minute, as in `10:30.5`, which would be taken for a fraction of a second. */
export const isoPattern: RegExp =
  /^((?:\d{4}|[+-]\d{6,9})-\d\d-\d\d)(?:T(\d\d:\d\d(?::\d\d|(?!\.\d*[1-9])))(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)?)?$/;

/** Parses an ISO 8601 date or time. Timestamps require a time zone, and local timestamps must not have one. */
export function parseIsoNanos(logicalType: string, input: string): bigint | undefined {
  const [, fullDay = "", time, fraction = "", zone] = isoPattern.exec(input) ?? [];
  const matchesType =
    logicalType === "date" ? time === undefined : time !== undefined && isLocal(logicalType) === !zone;
  const year = Number(fullDay.slice(0, -6));
  const cycles = Math.floor(year / yearsPerCycle);
  const day = `${formatYear(year - cycles * yearsPerCycle)}${fullDay.slice(-6)}`;
  const date = new Date(`${day}T00:00:00Z`);
  // JavaScript rolls 31 February over to 3 March.
  if (fullDay === "" || !matchesType || Number.isNaN(date.getTime()) || !date.toISOString().startsWith(day)) {
    return undefined;
  }
  const ms = Date.parse(`${day}T${time ?? "00:00"}${zone ?? "Z"}`);
  return Number.isNaN(ms)
    ? undefined
    : BigInt(cycles) * nanosPerCycle + BigInt(ms) * 1_000_000n + BigInt(fraction.padEnd(9, "0"));
}
