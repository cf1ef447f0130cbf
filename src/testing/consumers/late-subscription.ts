/** The number of recent messages that a real broker keeps in memory for each topic. */
const cacheSize = 1_024;

/** The offsets from `from` up to, but not including, `to`. */
export interface OffsetRange {
  readonly from: number;
  readonly to: number;
}

/**
 * Emulates `late-subscription-skips-backlog`. Returns the offsets that a subscription skips if it is loaded now: a new
 * owner reads the exported log, and then continues with its cache.
 */
export function findSkippedRange(start: number, exportedEnd: number, logEnd: number): OffsetRange | undefined {
  const range = { from: Math.max(start, exportedEnd), to: logEnd - cacheSize };
  return range.from < range.to ? range : undefined;
}
