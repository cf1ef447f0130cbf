import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { timeLimit } from "../../../src/lib/timeout.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test("expires only after the timeout has elapsed", () => {
  const { signal, isExpired } = timeLimit(1_000, undefined);
  vi.advanceTimersByTime(999);
  expect([signal.aborted, isExpired()]).toEqual([false, false]);
  // One extra event loop turn lets pending I/O be processed first.
  vi.advanceTimersByTime(2);
  expect([signal.aborted, isExpired()]).toEqual([true, true]);
});

test("extends the timeout by the duration of an event loop stall", () => {
  const { isExpired, end } = timeLimit(1_000);
  const real = performance.now.bind(performance);
  const held = vi.spyOn(performance, "now").mockImplementation(() => real() + 400);
  vi.advanceTimersByTime(1_399);
  expect(isExpired()).toBe(false);
  vi.advanceTimersByTime(1);
  expect(isExpired()).toBe(true);
  held.mockRestore();
  end();
});

test("does not report a timeout when a linked signal aborts", () => {
  const other = new AbortController();
  const { signal, isExpired, end } = timeLimit(1_000, undefined, other.signal);
  other.abort();
  expect([signal.aborted, isExpired()]).toEqual([true, false]);
  end();
  expect(vi.getTimerCount()).toBe(0);
});

test("aborts the signal and cancels the timeout on end()", () => {
  const { signal, isExpired, end } = timeLimit(1_000);
  end();
  vi.advanceTimersByTime(10_000);
  expect([signal.aborted, isExpired()]).toEqual([true, false]);
  expect(vi.getTimerCount()).toBe(0);
});

test("supports timeouts longer than the setTimeout() maximum", () => {
  const { isExpired, end } = timeLimit(Number.MAX_SAFE_INTEGER);
  vi.advanceTimersByTime(1_000);
  expect(isExpired()).toBe(false);
  end();
});
