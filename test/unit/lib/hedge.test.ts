import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { hedge } from "../../../src/lib/hedge.ts";
import { settled, trackPromise } from "../../support/outcomes.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const final = new Error("final");

/** Candidates a, b, c, … whose attempts the test settles manually. */
function trial(names: string) {
  const calls: string[] = [];
  const resolvers = new Map<string, { resolve(value: string): void; reject(reason: unknown): void }>();
  const attempt = (name: string) => {
    calls.push(name);
    return new Promise<string>((resolve, reject) => void resolvers.set(name, { resolve, reject }));
  };
  const options = { hedgeDelayMs: 1_000, isFinal: (reason: unknown) => reason === final };
  const result = trackPromise(hedge([...names], attempt, options));
  return {
    calls,
    result,
    resolve: async (name: string) => {
      resolvers.get(name)?.resolve(`from ${name}`);
      await settled();
    },
    reject: async (name: string, reason: unknown = new Error(`of ${name}`)) => {
      resolvers.get(name)?.reject(reason);
      await settled();
    },
  };
}

describe("hedge", () => {
  test("does not try other candidates if the first succeeds", async () => {
    const { calls, result, resolve } = trial("abc");
    expect(calls).toEqual(["a"]);
    await resolve("a");
    expect(result).toEqual({ state: "resolved", value: "from a" });
    expect(vi.getTimerCount()).toBe(0);
    await vi.advanceTimersByTimeAsync(10_000);
    expect(calls).toEqual(["a"]);
  });

  test("tries the next candidate immediately after a failure", async () => {
    const { calls, result, resolve, reject } = trial("abc");
    await reject("a");
    expect(calls).toEqual(["a", "b"]);
    await reject("b");
    expect(calls).toEqual(["a", "b", "c"]);
    await resolve("c");
    expect(result).toEqual({ state: "resolved", value: "from c" });
    expect(vi.getTimerCount()).toBe(0);
  });

  test("accepts a slow candidate's result after starting the next candidate", async () => {
    const { calls, result, resolve } = trial("abc");
    await vi.advanceTimersByTimeAsync(999);
    expect(calls).toEqual(["a"]);
    await vi.advanceTimersByTimeAsync(1);
    expect(calls).toEqual(["a", "b"]);
    await vi.advanceTimersByTimeAsync(1_000);
    expect(calls).toEqual(["a", "b", "c"]);
    await resolve("a");
    expect(result).toEqual({ state: "resolved", value: "from a" });
    expect(vi.getTimerCount()).toBe(0);
  });

  test("restarts the patienceMs timer for each candidate", async () => {
    const { calls, reject } = trial("abc");
    await vi.advanceTimersByTimeAsync(900);
    await reject("a");
    await vi.advanceTimersByTimeAsync(900);
    expect(calls).toEqual(["a", "b"]);
    await vi.advanceTimersByTimeAsync(100);
    expect(calls).toEqual(["a", "b", "c"]);
  });

  test("ignores attempts that settle after the first success", async () => {
    const { calls, result, resolve, reject } = trial("abcd");
    await vi.advanceTimersByTimeAsync(2_000);
    expect(calls).toEqual(["a", "b", "c"]);
    await resolve("b");
    await reject("a");
    await reject("c", final);
    expect(result).toEqual({ state: "resolved", value: "from b" });
    await vi.advanceTimersByTimeAsync(10_000);
    expect(calls).toEqual(["a", "b", "c"]);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("stops trying candidates after a permanent failure", async () => {
    const { calls, result, resolve, reject } = trial("abc");
    await vi.advanceTimersByTimeAsync(1_000);
    await reject("b", final);
    expect(result).toEqual({ state: "rejected", value: final });
    expect(vi.getTimerCount()).toBe(0);
    await resolve("a");
    await vi.advanceTimersByTimeAsync(10_000);
    expect(calls).toEqual(["a", "b"]);
    expect(result.value).toBe(final);
  });

  test("rejects with an AggregateError if all candidates fail", async () => {
    const { result, reject } = trial("abc");
    await vi.advanceTimersByTimeAsync(2_000);
    await reject("c");
    await reject("a");
    expect(result.state).toBe("pending");
    await reject("b");
    expect(result.state).toBe("rejected");
    expect(result.value).toBeInstanceOf(AggregateError);
    expect((result.value as AggregateError).errors.map((error: Error) => error.message)).toEqual([
      "of a",
      "of b",
      "of c",
    ]);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("waits indefinitely for the last candidate", async () => {
    const { result, resolve, reject } = trial("ab");
    await reject("a");
    expect(vi.getTimerCount()).toBe(0);
    await vi.advanceTimersByTimeAsync(100_000);
    expect(result.state).toBe("pending");
    await resolve("b");
    expect(result).toEqual({ state: "resolved", value: "from b" });
  });

  test("wraps the failure of a single candidate in an AggregateError", async () => {
    const { result, reject } = trial("a");
    await reject("a");
    expect((result.value as AggregateError).errors).toHaveLength(1);
  });
});
