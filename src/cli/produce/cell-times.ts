// Parses dates and times in the formats that spreadsheets and databases export.
import { describeWrongUnit, isTimestamp } from "../../schema/avro/time-units.ts";
import { type FileDateOrder, toIsoDate } from "./cell-dates.ts";

/**
 * Matches an ISO 8601 date or timestamp. Also accepts a space instead of `T`, and the time zone formats of PostgreSQL
 * (+02), Oracle (+0200) and BigQuery (UTC).
 */
const timestampPattern =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d)?(?:[.,](\d+))? ?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)?)?$/i;

/** Whether a column type is a date or a timestamp. */
export function isTimeType(type: string): boolean {
  return type === "date" || type.includes("timestamp");
}

/** Converts a cell to JSON for the first date or timestamp type that accepts it. Throws if none does. */
export function toJsonTime(text: string, types: readonly string[], order: FileDateOrder): string {
  return convertToAny(timestampPattern.test(text) ? text : toIsoDate(text, order), types);
}

function convertToAny(text: string, [type = "date", ...others]: readonly string[]): string {
  try {
    return convert(text, type);
  } catch (error) {
    // A number would not show which of the types it belongs to.
    if (others.length === 0 || !timestampPattern.test(text)) {
      throw error;
    }
    return convertToAny(text, others);
  }
}

function convert(text: string, type: string): string {
  const isLocal = type.startsWith("local");
  const example = type === "date" ? "2026-07-01" : `2026-07-01T10:00:00${isLocal ? "" : "Z"}`;
  const invalidTimeError = (problem: string) => new Error(`${problem}; expected ISO 8601, such as ${example}`);
  if (isTimestamp(type) && /^-?\d{1,19}$/.test(text)) {
    const problem = describeWrongUnit(type, Number(text));
    if (problem !== undefined) {
      throw invalidTimeError(`the number ${problem}`);
    }
    return String(BigInt(text));
  }

  const [, day, minutes, seconds = "", fraction = "", zone] = timestampPattern.exec(text) ?? [];
  if (day === undefined) {
    throw invalidTimeError(describeInvalidTime(text));
  }
  // JavaScript rolls 31 February over to 3 March.
  if (new Date(`${day}T00:00Z`).getUTCDate() !== Number(day.slice(-2))) {
    throw invalidTimeError("the date does not exist");
  }
  if (type === "date") {
    if (zone !== undefined || /[1-9]/.test(`${minutes}${seconds}${fraction}`)) {
      throw invalidTimeError("the time of day would be lost");
    }
    return `"${day}"`;
  }
  // In ISO 8601, 10:30.5 is 10:30:30, but other sources mean seconds.
  if (seconds === "" && /[1-9]/.test(fraction)) {
    throw invalidTimeError("the time has a fraction, but no seconds");
  }
  if (isLocal === (zone !== undefined)) {
    throw invalidTimeError(isLocal ? "the time zone would be lost" : "missing time zone");
  }
  const time = `${day}T${minutes ?? "00:00"}${seconds || ":00"}${fraction && `.${fraction}`}${toIsoZone(zone)}`;
  // RFC 3339 allows leap seconds, but JavaScript does not.
  if (Number.isNaN(Date.parse(time.replace(":59:60", ":59:59")))) {
    throw invalidTimeError("the time of day or the time zone does not exist");
  }
  return `"${time}"`;
}

function describeInvalidTime(text: string): string {
  // A plain number is ambiguous, because spreadsheets count days from 1900 while Avro counts them from 1970.
  return /^[\d.,]+$/.test(text)
    ? "a plain number is ambiguous as a date or time; if it is a spreadsheet's serial number, format the column as a date"
    : "invalid date or time";
}

function toIsoZone(zone: string | undefined): string {
  if (zone === undefined) {
    return "";
  }
  return /^[+-]/.test(zone) ? `${zone.slice(0, 3)}:${zone.length > 3 ? zone.slice(-2) : "00"}` : "Z";
}
