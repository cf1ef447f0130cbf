import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { FailoverHold } from "../../../src/producer/pipeline/failover-hold.ts";
import type { QueueEntry } from "../../../src/producer/pipeline/queue-entry.ts";
import { trackPromise } from "../../support/outcomes.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function entryOf(sequence: number, limitMs: number): QueueEntry {
  return {
    message: { fields: { sequence } },
    deadline: performance.now() + limitMs,
    limitMs,
    isPending: true,
  } as never;
}

test("a message stays released when an earlier one is released after it", async () => {
  const failover = { recoveredAt: performance.now(), outageMs: 30_000, roundTripMs: 0 };
  const sender = {
    concurrency: 1,
    roundTripMs: () => 0,
    closeAt: () => Number.POSITIVE_INFINITY,
  };
  const hold = new FailoverHold(failover, sender, performance.now() + 5_000);
  const [first, second, urgent] = [entryOf(1, 400), entryOf(2, 60_000), entryOf(3, 200)];
  hold.scheduleReleases([first, second, urgent]);
  await vi.advanceTimersByTimeAsync(250);

  const waiting = trackPromise(hold.wait(second));
  await vi.advanceTimersByTimeAsync(0);
  expect(waiting.state).not.toBe("pending");
});
