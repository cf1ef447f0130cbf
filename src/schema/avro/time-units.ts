// The units of Avro's dates and times. CSV import uses this module too, so it must not load avsc.

/** Nanoseconds per unit, by the suffix of the logical type's name. */
const nanosPerUnit: Readonly<Record<string, bigint>> = {
  date: 86_400_000_000_000n,
  millis: 1_000_000n,
  micros: 1_000n,
  nanos: 1n,
};

/** Returns the nanoseconds that a date or time type counts as 1. */
export function unitOf(logicalType: string): bigint {
  return nanosPerUnit[logicalType.slice(logicalType.lastIndexOf("-") + 1)] as bigint;
}

/** Returns the unit of a time or timestamp type in the singular, such as `"millisecond"`. */
export function unitName(logicalType: string): string {
  return `${logicalType.slice(logicalType.lastIndexOf("-") + 1, -1)}second`;
}

/** Whether a type is a timestamp, local or not. */
export function isTimestamp(logicalType: string): boolean {
  return /timestamp-(millis|micros|nanos)$/.test(logicalType);
}

/** Whether a type is a time of day. */
export function isTimeOfDay(logicalType: string): boolean {
  return logicalType.startsWith("time-");
}

/** Numbers that are probably in another unit than their type's. `to` is exclusive. */
interface SuspectRange {
  readonly from: number;
  readonly to: number;
  readonly problem: string;
}

/** The last date of PostgreSQL. It and the greater values of an `int` stand for "never". */
const firstNeverInt = 2_145_042_905;

function suspectRangesOf(logicalType: string): readonly SuspectRange[] {
  const perSecond = 1e9 / Number(unitOf(logicalType));
  const wrongUnit = "probably uses the wrong unit";
  if (isTimeOfDay(logicalType)) {
    // Databases allow 24:00:00, and a leap second.
    const from = 86_401 * perSecond;
    const to = logicalType === "time-millis" ? firstNeverInt : from * 1_000;
    return [{ from, to, problem: `${wrongUnit}: read as ${logicalType}, it is more than 24 hours` }];
  }
  const early = `${wrongUnit}, or is a spreadsheet's serial number: read as ${logicalType}, it is a time in 1970`;
  const late = `${wrongUnit}: read as ${logicalType}, it is a time after the year 30000`;
  // September 2001 to 2096 in each other unit. The end of 9999 and the maxima of a Date or a long are in none of them.
  const recent = [1, 1e3, 1e6, 1e9]
    .filter((unit) => unit !== perSecond)
    .map((unit) => ({
      from: 1e9 * unit,
      to: logicalType === "date" && unit === 1 ? firstNeverInt : 4e9 * unit,
      problem: unit < perSecond ? early : late,
    }));
  return logicalType === "date" ? recent : [...recent, { from: 36_526, to: 73_051, problem: early }];
}

// biome-ignore format: a list of words
const typesWithUnit = [
  "date", "time-millis", "time-micros", "timestamp-millis", "timestamp-micros", "timestamp-nanos",
  "local-timestamp-millis", "local-timestamp-micros", "local-timestamp-nanos",
];

const suspectRanges = new Map(typesWithUnit.map((logicalType) => [logicalType, suspectRangesOf(logicalType)]));

/**
 * Describes why a number is probably not in the unit of its type: it is a recent time in another unit, a spreadsheet's
 * date (days since 1900) for a timestamp, or too large for a time of day. Returns `undefined` for any other number.
 */
export function describeWrongUnit(logicalType: string, count: number): string | undefined {
  for (const { from, to, problem } of suspectRanges.get(logicalType) ?? []) {
    if (count >= from && count < to) {
      return problem;
    }
  }
  return undefined;
}
