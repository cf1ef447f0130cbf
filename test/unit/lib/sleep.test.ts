import { getEventListeners } from "node:events";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { sleep } from "../../../src/lib/timers.ts";
import { settled, trackPromise } from "../../support/outcomes.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

describe("sleep", () => {
  test("resolves only after the delay has elapsed", async () => {
    const slept = trackPromise(sleep(100));
    await vi.advanceTimersByTimeAsync(99);
    expect(slept.state).toBe("pending");
    await vi.advanceTimersByTimeAsync(1);
    expect(slept.state).toBe("resolved");
  });

  test("resolves immediately if the signal is already aborted", async () => {
    const slept = trackPromise(sleep(1_000, AbortSignal.abort()));
    expect(vi.getTimerCount()).toBe(0);
    await settled();
    expect(slept.state).toBe("resolved");
  });

  test("resolves early when the signal aborts", async () => {
    const controller = new AbortController();
    const slept = trackPromise(sleep(1_000, controller.signal));
    controller.abort(new Error("enough"));
    await settled();
    expect(slept.state).toBe("resolved");
    expect(vi.getTimerCount()).toBe(0);
    expect(getEventListeners(controller.signal, "abort")).toEqual([]);
  });

  test("removes its abort listener after the delay", async () => {
    const { signal } = new AbortController();
    const slept = sleep(10, signal);
    expect(getEventListeners(signal, "abort")).toHaveLength(1);
    await vi.advanceTimersByTimeAsync(10);
    await slept;
    expect(getEventListeners(signal, "abort")).toEqual([]);
  });

  // setTimeout treats delays above 2^31 - 1 ms as 1 ms, which would skip a long backoff.
  test("supports delays longer than the setTimeout() maximum", async () => {
    const slept = trackPromise(sleep(2 ** 31));
    await vi.advanceTimersByTimeAsync(60_000);
    expect(slept.state).toBe("pending");
  });
});
