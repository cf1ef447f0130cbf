import { expect, test, vi } from "vitest";
import { expireAfter, expireAfterRunning } from "../../../src/lib/timeout.ts";

const dueTimers = vi.hoisted((): (() => void)[] => []);

// As on Deno 2.0, clearing a timer that is due has no effect.
vi.mock("../../../src/lib/time.ts", () => ({
  now: () => 0,
  setTimeout: (callback: () => void) => dueTimers.push(callback),
  clearTimeout() {},
}));

test("a canceled timeout starts no further timer, even if its cleared timer still runs", () => {
  const cancel = expireAfterRunning(() => {}, 30_000);
  dueTimers.shift()?.();
  expect(dueTimers).toHaveLength(1);

  cancel();
  dueTimers.shift()?.();
  expect(dueTimers).toEqual([]);
});

test("a timeout can exceed the longest timer", () => {
  const onExpired = vi.fn();
  expireAfter(onExpired, 2.5 * 2 ** 31);
  for (let i = 0; i < 3; i++) {
    dueTimers.shift()?.();
  }
  expect(onExpired).not.toHaveBeenCalled();
  // The grace period.
  dueTimers.shift()?.();
  expect(onExpired).toHaveBeenCalledOnce();
});
