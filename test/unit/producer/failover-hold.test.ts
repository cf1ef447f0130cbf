import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { FailoverHold } from "../../../src/producer/pipeline/failover-hold.ts";
import type { QueueEntry } from "../../../src/producer/pipeline/queue-entry.ts";
import { trackPromise } from "../../support/outcomes.ts";

/** Number of times that an entry has had to provide its signal. */
let signals = 0;

beforeEach(() => {
  signals = 0;
  vi.useFakeTimers();
});
afterEach(() => void vi.useRealTimers());

function entryOf(sequence: number, limitMs: number): QueueEntry {
  return {
    message: { fields: { sequence } },
    deadline: performance.now() + limitMs,
    limitMs,
    isPending: true,
    get signal() {
      signals++;
      return undefined;
    },
  } as never;
}

function startHold(roundTripMs = 0): FailoverHold {
  const failover = { recoveredAt: performance.now(), outageMs: 30_000, roundTripMs };
  const sender = { concurrency: 1, roundTripMs: () => roundTripMs, closeAt: () => Number.POSITIVE_INFINITY };
  return new FailoverHold(failover, sender, performance.now() + 5_000);
}

test("a message stays released when an earlier one is released after it", async () => {
  const hold = startHold();
  const [first, second, urgent] = [entryOf(1, 400), entryOf(2, 60_000), entryOf(3, 200)];
  hold.scheduleReleases([first, second, urgent]);
  await vi.advanceTimersByTimeAsync(250);

  const waiting = trackPromise(hold.wait(second));
  await vi.advanceTimersByTimeAsync(0);
  expect(waiting.state).not.toBe("pending");
});

test("a full queue needs one timer and no signal, until the hold ends", () => {
  const hold = startHold();
  hold.scheduleReleases(Array.from({ length: 1_000 }, (_, i) => entryOf(i + 1, 1_000 + i)));
  hold.scheduleRelease(entryOf(1_001, 3_000), 1_000);
  expect([vi.getTimerCount(), signals]).toEqual([1, 0]);
  hold.endAt(performance.now());
  expect(vi.getTimerCount()).toBe(0);
});

test("a queue that has no time to spare is released without a schedule", () => {
  const hold = startHold(10);
  hold.scheduleReleases(Array.from({ length: 1_000 }, (_, i) => entryOf(i + 1, 6_000)));
  expect(vi.getTimerCount()).toBe(0);
});

test("each urgent message releases those before it at its own time, unless it has failed", async () => {
  const hold = startHold();
  const waiting = [1, 3, 5].map((sequence) => trackPromise(hold.wait(entryOf(sequence, 60_000))));
  const canceled = entryOf(7, 400);
  hold.scheduleReleases([entryOf(2, 1_000), entryOf(4, 2_000), entryOf(6, 3_000), canceled]);
  canceled.isPending = false;
  const counts: number[] = [];
  for (const ms of [480, 20, 480, 20, 480, 20]) {
    await vi.advanceTimersByTimeAsync(ms);
    counts.push(waiting.filter(({ state }) => state !== "pending").length);
  }
  expect(counts).toEqual([0, 1, 1, 2, 2, 3]);
});

test("releases that are a millisecond apart share a scan of the schedule", () => {
  const hold = startHold();
  hold.scheduleReleases(Array.from({ length: 1_000 }, (_, i) => entryOf(i + 1, 1_000 + 2 * i)));
  let scans = 0;
  for (; vi.getTimerCount() > 0; scans++) {
    vi.advanceTimersToNextTimer();
  }
  expect(scans).toBeLessThanOrEqual(100);
});
