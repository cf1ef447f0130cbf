import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { OffsetGaps } from "../../../../src/consumer/partition/offset-gaps.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Returns the gaps reported for these offsets. Gaps among the first three messages are ignored. */
function missedOf(...offsets: number[]): number[][] {
  const missed: number[][] = [];
  const gaps = new OffsetGaps((...hole) => missed.push(hole));
  const came = (offset: number) => gaps.came(offset, 3);
  offsets.forEach(came);
  vi.advanceTimersByTime(1_000);
  return missed;
}

test.each<[what: string, offsets: number[], missed: number[][]]>([
  ["reports no gap for consecutive offsets", [0, 1, 2, 3, 4, 5], []],
  ["ignores gaps among messages that another consumer left unacknowledged", [3, 7, 9, 10, 11], []],
  [
    "reports missing offsets",
    [0, 1, 2, 6, 7, 10],
    [
      [3, 3, 5],
      [2, 8, 9],
    ],
  ],
  ["reports no gap for reordered messages", [0, 1, 2, 5, 4, 3, 6], []],
  ["excludes a late message from the missed count", [0, 1, 2, 5, 4], [[1, 3, 4]]],
  ["reports no gap when offsets restart from 0", [7, 8, 9, 10, 0, 1, 2], []],
])("%s", (_, offsets, missed) => {
  expect(missedOf(...offsets)).toEqual(missed);
});

test("does not report pending gaps after another consumer takes over", () => {
  const onMissed = vi.fn();
  const gaps = new OffsetGaps(onMissed);
  const came = (offset: number) => gaps.came(offset, 3);
  [0, 1, 2, 5].forEach(came);
  gaps.forget();
  vi.advanceTimersByTime(1_000);
  expect(onMissed).not.toHaveBeenCalled();
});
