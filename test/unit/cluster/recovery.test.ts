import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { Action } from "../../../src/cluster/errors/error-table.ts";
import { type RecoveryOptions, recover } from "../../../src/cluster/errors/recovery.ts";
import { DanubeError } from "../../../src/errors.ts";
import { createEventLog } from "../../../src/events.ts";
import { settled, trackPromise } from "../../support/outcomes.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Runs `recover` with attempts that fail with `actions`, in order, and then succeed. */
function setUp(actions: Action[], options: Partial<RecoveryOptions> = {}) {
  const errors = actions.map((_, i) => new DanubeError("UNAVAILABLE", `failure ${i + 1}`));
  const log: string[] = [];
  let attempts = 0;
  const events = createEventLog((event) => {
    if (event.type === "retrying") {
      log.push(`retry ${event.attempt} of ${event.topic} in ${event.delayMs}: ${event.error.message}`);
    }
  });
  const result = trackPromise(
    recover(
      async () => {
        const action = actions[attempts++];
        if (action) {
          throw action;
        }
        return "done";
      },
      {
        backoff: (failures) => failures * 100,
        signal: new AbortController().signal,
        classify: (reason) => ({ action: reason as Action, error: errors[attempts - 1] as DanubeError }),
        events,
        topic: "/default/t",
        invalidateRoute: (error) => void log.push(`forget ${error.message}`),
        ...options,
      },
    ),
  );
  return { result, log, errors, attempts: () => attempts };
}

const repeat = (action: Action, times: number): Action[] => Array.from({ length: times }, () => action);

describe("recover", () => {
  test("emits no events and sets no timer when the first attempt succeeds", async () => {
    const { result, log } = setUp([]);
    await settled();
    expect(result).toEqual({ state: "resolved", value: "done" });
    expect(log).toEqual([]);
    expect(vi.getTimerCount()).toBe(0);
  });

  test.each<Action>(["fail", "health-check"])('does not retry if the recovery action is "%s"', async (action) => {
    const { result, log, errors, attempts } = setUp([action]);
    await settled();
    expect(result).toEqual({ state: "rejected", value: errors[0] });
    expect(attempts()).toBe(1);
    expect(log).toEqual([]);
  });

  test('evicts the cached topic owner before retrying if the recovery action is "locate"', async () => {
    const { result, log, attempts } = setUp(["locate", "locate"]);
    await settled();
    expect(log).toEqual(["forget failure 1", "retry 1 of /default/t in 100: failure 1"]);
    await vi.advanceTimersByTimeAsync(99);
    expect(attempts()).toBe(1);
    await vi.advanceTimersByTimeAsync(1);
    expect(attempts()).toBe(2);
    await vi.advanceTimersByTimeAsync(199);
    expect(attempts()).toBe(2);
    await vi.advanceTimersByTimeAsync(1);
    expect(result).toEqual({ state: "resolved", value: "done" });
    expect(log.slice(2)).toEqual(["forget failure 2", "retry 2 of /default/t in 200: failure 2"]);
  });

  test('keeps the cached topic owner and retries if the recovery action is "retry-limited"', async () => {
    const { result, log } = setUp(["retry-limited"]);
    await vi.advanceTimersByTimeAsync(100);
    expect(result.state).toBe("resolved");
    expect(log).toEqual(["retry 1 of /default/t in 100: failure 1"]);
  });

  test('retries at most five times in a row if the recovery action is "retry-limited"', async () => {
    const five = setUp(repeat("retry-limited", 5));
    await vi.advanceTimersByTimeAsync(100_000);
    expect(five.result.state).toBe("resolved");
    const six = setUp(repeat("retry-limited", 6));
    await vi.advanceTimersByTimeAsync(100_000);
    expect(six.result).toEqual({ state: "rejected", value: six.errors[5] });
    expect(six.attempts()).toBe(6);
  });

  test('resets the retry count when the recovery action is "locate"', async () => {
    const { result } = setUp([...repeat("retry-limited", 5), "locate", ...repeat("retry-limited", 5)]);
    await vi.advanceTimersByTimeAsync(100_000);
    expect(result.state).toBe("resolved");
  });

  test('retries indefinitely if the recovery action is "locate"', async () => {
    const { result, attempts } = setUp(repeat("locate", 60));
    await vi.advanceTimersByTimeAsync(1_000_000);
    expect(result.state).toBe("resolved");
    expect(attempts()).toBe(61);
  });

  test("rejects immediately with the last failure when aborted during backoff", async () => {
    const controller = new AbortController();
    const { result, errors, attempts } = setUp(["locate", "locate"], { signal: controller.signal });
    await vi.advanceTimersByTimeAsync(150);
    expect(attempts()).toBe(2);
    controller.abort();
    await settled();
    expect(result).toEqual({ state: "rejected", value: errors[1] });
    expect(vi.getTimerCount()).toBe(0);
    await vi.advanceTimersByTimeAsync(10_000);
    expect(attempts()).toBe(2);
  });

  test("keeps the cached topic owner if an attempt fails after the signal aborts", async () => {
    const { result, log, errors } = setUp(["locate"], { signal: AbortSignal.abort() });
    await settled();
    expect(result).toEqual({ state: "rejected", value: errors[0] });
    expect(log).toEqual([]);
  });

  test("rejects with the previous failure when an attempt is canceled", async () => {
    const ended = new AbortController();
    const failures = [new DanubeError("UNAVAILABLE", "why"), new DanubeError("CANCELED", "the call was aborted")];
    const classifications = failures.map((error, i) => ({
      error,
      action: i === 0 ? ("locate" as const) : ("fail" as const),
    }));
    const { result } = setUp(["locate", "fail"], {
      signal: ended.signal,
      classify: () => classifications.shift() as (typeof classifications)[number],
    });
    await vi.advanceTimersByTimeAsync(100);
    expect(result).toEqual({ state: "rejected", value: failures[0] });
  });

  test("rejects with the previous failure when an attempt throws the abort reason", async () => {
    const ended = new AbortController();
    const failures = [new DanubeError("UNAVAILABLE", "why"), new DanubeError("PROTOCOL", "AbortError")];
    let attempts = 0;
    const result = trackPromise(
      recover(
        async () => {
          if (++attempts === 2) {
            ended.abort();
            throw ended.signal.reason;
          }
          throw new Error("x");
        },
        {
          backoff: () => 100,
          events: createEventLog(() => {}),
          topic: "/default/t",
          signal: ended.signal,
          classify: () => ({
            error: failures[attempts - 1] as DanubeError,
            action: attempts === 1 ? "locate" : "fail",
          }),
        },
      ),
    );
    await vi.advanceTimersByTimeAsync(100);
    expect(result).toEqual({ state: "rejected", value: failures[0] });
  });

  test("supports asynchronous error classification", async () => {
    const error = new DanubeError("PERMISSION_DENIED", "no");
    const classification = Promise.withResolvers<{ action: Action; error: DanubeError }>();
    const { result } = setUp(["health-check"], { classify: () => classification.promise });
    await settled();
    expect(result.state).toBe("pending");
    classification.resolve({ action: "fail", error });
    await settled();
    expect(result.value).toBe(error);
  });

  test("waits one second when the backoff function throws or returns an invalid delay", async () => {
    const broken = () => {
      throw new Error("a bug of the user's");
    };
    const backoffs = [Number.NaN, -1, Number.POSITIVE_INFINITY, "5", undefined, null].map((delay) => () => delay);
    for (const backoff of [broken, ...backoffs]) {
      const { result, attempts } = setUp(["locate"], { backoff: backoff as RecoveryOptions["backoff"] });
      await vi.advanceTimersByTimeAsync(999);
      expect(attempts()).toBe(1);
      await vi.advanceTimersByTimeAsync(1);
      expect(result.state).toBe("resolved");
    }
  });

  test('retries indefinitely if the recovery action is "retry"', async () => {
    const longRetry = setUp(repeat("retry", 60));
    await vi.advanceTimersByTimeAsync(1_000_000);
    expect(longRetry.result.state).toBe("resolved");
    expect(longRetry.log.filter((line) => line.startsWith("forget"))).toEqual([]);
    const { result } = setUp([...repeat("retry-limited", 3), "retry", ...repeat("retry-limited", 3)]);
    await vi.advanceTimersByTimeAsync(1_000_000);
    expect(result.state).toBe("rejected");
  });
});
