import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { OffsetGaps } from "../../../../src/consumer/partition/offset-gaps.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** What is told of messages that come with these offsets, after three that may have any. */
function missedOf(...offsets: number[]): number[][] {
  const missed: number[][] = [];
  const gaps = new OffsetGaps((...hole) => missed.push(hole));
  const came = (offset: number) => gaps.came(offset, 3);
  offsets.forEach(came);
  vi.advanceTimersByTime(1_000);
  return missed;
}

test.each<[what: string, offsets: number[], missed: number[][]]>([
  ["all that came in order", [0, 1, 2, 3, 4, 5], []],
  ["what another consumer had left open", [3, 7, 9, 10, 11], []],
  [
    "messages that did not come",
    [0, 1, 2, 6, 7, 10],
    [
      [3, 3, 5],
      [2, 8, 9],
    ],
  ],
  ["messages that came in another order", [0, 1, 2, 5, 4, 3, 6], []],
  ["one of two that came late", [0, 1, 2, 5, 4], [[1, 3, 4]]],
  ["offsets that begin anew", [7, 8, 9, 10, 0, 1, 2], []],
])("%s", (_, offsets, missed) => {
  expect(missedOf(...offsets)).toEqual(missed);
});

test("what is late when another consumer takes over is not missed", () => {
  const onMissed = vi.fn();
  const gaps = new OffsetGaps(onMissed);
  const came = (offset: number) => gaps.came(offset, 3);
  [0, 1, 2, 5].forEach(came);
  gaps.forget();
  vi.advanceTimersByTime(1_000);
  expect(onMissed).not.toHaveBeenCalled();
});
