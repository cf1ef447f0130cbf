// The units of Avro's dates and timestamps. CSV import uses this module too, so it must not load avsc.

/** Nanoseconds per unit, by the suffix of the logical type's name. */
const nanosPerUnit: Readonly<Record<string, bigint>> = {
  date: 86_400_000_000_000n,
  millis: 1_000_000n,
  micros: 1_000n,
  nanos: 1n,
};

/** Returns the nanoseconds that a date or timestamp type counts as 1. */
export function unitOf(logicalType: string): bigint {
  return nanosPerUnit[logicalType.slice(logicalType.lastIndexOf("-") + 1)] as bigint;
}

/** Whether a type is a timestamp, local or not. */
export function isTimestamp(logicalType: string): boolean {
  return /timestamp-(millis|micros|nanos)$/.test(logicalType);
}

/**
 * Describes why a number is probably not in the unit of a timestamp type: it is either a recent time in a coarser unit,
 * or a spreadsheet date (days since 1900). Returns `undefined` for any other number.
 */
export function describeWrongUnit(logicalType: string, count: number): string | undefined {
  const perSecond = 1e9 / Number(unitOf(logicalType));
  const isRecentIn = (unit: number): boolean => unit < perSecond && count >= 1e9 * unit && count < 4e9 * unit;
  return [1, 1e3, 1e6].some(isRecentIn) || (count >= 36_526 && count < 73_051)
    ? `probably uses the wrong unit, or is a spreadsheet's serial number: read as ${logicalType}, it is a time in 1970`
    : undefined;
}
