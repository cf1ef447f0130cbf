import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Loss } from "../../../../src/consumer/partition/loss-reports.ts";
import { OffsetGaps } from "../../../../src/consumer/partition/offset-gaps.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Gaps among the first three messages are ignored. By default, messages are published a minute apart. */
function setUp() {
  vi.setSystemTime(minutes(1_000));
  const losses: Loss[] = [];
  const onRecovered = vi.fn();
  const gaps = new OffsetGaps({ onMissed: (loss) => losses.push(loss), onRecovered });
  function receive(offsets: number[], publishTime?: number): void {
    for (const offset of offsets) {
      gaps.record(offset, publishTime ?? minutes(offset), 3);
    }
  }
  return { gaps, losses, onRecovered, receive };
}

const minutes = (count: number) => count * 60_000;

test.each<[what: string, offsets: number[], counts: number[]]>([
  ["reports no gap for consecutive offsets", [0, 1, 2, 3, 4, 5], []],
  ["ignores gaps among messages that another consumer left unacknowledged", [3, 7, 9, 10, 11], []],
  ["reports missing offsets", [0, 1, 2, 6, 7, 10], [3, 2]],
  ["reports no gap for reordered messages", [0, 1, 2, 5, 4, 3, 6], []],
  ["excludes a late message from the missed count", [0, 1, 2, 5, 4], [1]],
  ["reports no gap when offsets restart from 0", [7, 8, 9, 10, 0, 1, 2], []],
])("%s", (_, offsets, counts) => {
  const { losses, receive } = setUp();
  receive(offsets);
  vi.advanceTimersByTime(1_000);
  expect(losses.map(({ count }) => count)).toEqual(counts);
});

test("extends the time range by the send timeout on both sides of the gap", () => {
  const { losses, receive } = setUp();
  receive([0, 1, 2, 6]);
  vi.advanceTimersByTime(1_000);
  expect(losses).toEqual([{ count: 3, from: minutes(1), to: minutes(7) }]);
});

test("counts a recovered message once, and does not count the messages of a new log", () => {
  const { onRecovered, receive } = setUp();
  receive([0, 1, 2, 6]);
  vi.advanceTimersByTime(1_000);
  receive([2, 3, 3, 4]);
  receive([5], Date.now());
  expect(onRecovered).toHaveBeenCalledTimes(2);
});

test("does not report pending gaps after another consumer takes over", () => {
  const { gaps, losses, receive } = setUp();
  receive([0, 1, 2, 5]);
  gaps.reset();
  vi.advanceTimersByTime(1_000);
  expect(losses).toEqual([]);
});
