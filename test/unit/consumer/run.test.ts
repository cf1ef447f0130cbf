import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { run } from "../../../src/consumer/dispatch/run.ts";
import type { Handler, RunOptions } from "../../../src/consumer/subscription.ts";
import { DanubeError } from "../../../src/errors.ts";
import { createDispatcherFixture } from "./messages.ts";

function setUp() {
  const trial = createDispatcherFixture();
  return {
    ...trial,
    stop() {
      trial.dispatcher.stop();
    },
    run: (handler: Handler<string>, options?: RunOptions) => run(trial.dispatcher, handler, options),
    /** Enqueues messages with these keys at offsets 0, 1, … */
    comeWith(...keys: (string | undefined)[]) {
      keys.forEach((routingKey, offset) => {
        trial.dispatcher.receive(trial.partition.deliver(offset, { routingKey }));
      });
    },
  };
}

/** A handler whose calls stay pending until `end` is called. */
function held() {
  const running = new Map<string, (error?: unknown) => void>();
  const started: string[] = [];
  return {
    started,
    handler: ({ payload }: { payload: string }) =>
      new Promise<void>((resolve, reject) => {
        started.push(payload);
        running.set(payload, (error) => (error === undefined ? resolve() : reject(error)));
      }),
    end: (payload: string, error?: unknown) => running.get(payload)?.(error),
  };
}

test("handles different keys concurrently while preserving the order within each key", async () => {
  const { run, comeWith, partition } = setUp();
  const { started, handler, end } = held();
  comeWith("a", "a", "b", "c", undefined);
  const done = run(handler, { concurrency: 2, limit: 5 });
  await vi.waitFor(() => expect(started).toEqual(["m0", "m2"]));
  end("m2");
  await vi.waitFor(() => expect(started).toEqual(["m0", "m2", "m3"]));
  end("m0");
  await vi.waitFor(() => expect(started.slice(3)).toHaveLength(1));
  for (const payload of ["m3", "m4", "m1"]) {
    await vi.waitFor(() => expect(started).toContain(payload));
    end(payload);
  }
  expect(await done).toEqual({ handled: 5, failed: 0, reason: "limit" });
  expect([...partition.handled].sort()).toEqual([0, 1, 2, 3, 4]);
  expect(started.indexOf("m1")).toBeGreaterThan(started.indexOf("m0"));
});

test('limits concurrency according to the "order" option', async () => {
  for (const [order, expected] of [
    ["partition", ["m0"]],
    ["none", ["m0", "m1", "m2"]],
  ] as const) {
    const { run, comeWith, stop } = setUp();
    const { started, handler, end } = held();
    comeWith("a", "b", "b");
    const done = run(handler, { concurrency: 3, order });
    await vi.waitFor(() => expect(started).toEqual(expected));
    stop();
    for (const payload of expected) {
      end(payload);
    }
    expect(await done).toEqual({ handled: expected.length, failed: 0, reason: "stopped" });
  }
});

describe("when a handler fails", () => {
  test("blocks only the key of the message that is being retried", async () => {
    const { run, comeWith, partition, events } = setUp();
    comeWith("a", "a", "b");
    const seen: string[] = [];
    const handler: Handler<string> = ({ payload, attempt }) => {
      seen.push(`${payload} ${attempt}`);
      if (payload === "m0" && attempt < 3) {
        throw new Error("not yet");
      }
    };
    const result = await run(handler, { concurrency: 2, limit: 3, retries: () => 5 });
    expect(result).toEqual({ handled: 3, failed: 0, reason: "limit" });
    expect(seen).toEqual(["m0 1", "m2 1", "m0 2", "m0 3", "m1 1"]);
    expect(partition.handled).toEqual([2, 0, 1]);
    expect(events.map(({ type }) => type)).toEqual(["handler-failed", "handler-failed"]);
  });

  test("retries the message if the handler rejects with undefined or calls nack()", async () => {
    const { run, comeWith, partition, events } = setUp();
    comeWith("a", "b");
    const handler: Handler<string> = ({ payload, attempt, nack }) => {
      if (attempt === 1) {
        if (payload === "m0") {
          return Promise.reject();
        }
        nack({ delayMs: 0, reason: "locked" });
      }
      return undefined;
    };
    expect(await run(handler, { limit: 2, retries: () => 0 })).toMatchObject({ handled: 2 });
    expect(partition.handled).toEqual([0, 1]);
    expect(events.map((event) => "error" in event && event.error.message)).toEqual([
      expect.stringContaining("undefined"),
      expect.stringContaining("locked"),
    ]);
  });

  test("rejects once retries are exhausted, and keeps the messages in order for the next run()", async () => {
    const { run, comeWith, partition } = setUp();
    comeWith("a", "b");
    const cause = new Error("database away");
    await expect(run(() => Promise.reject(cause), { retries: 0 })).rejects.toMatchObject({
      code: "HANDLER_FAILED",
      cause,
    });
    expect(partition.handled).toEqual([]);
    expect(await run(() => {}, { limit: 2 })).toMatchObject({ handled: 2 });
    expect(partition.handled).toEqual([0, 1]);
  });

  test("does not retry a SCHEMA_REJECTED error", async () => {
    const { run, comeWith } = setUp();
    comeWith("a");
    let calls = 0;
    const handler = () => {
      calls++;
      throw new DanubeError("SCHEMA_REJECTED", "no JSON");
    };
    await expect(run(handler, { retries: 5 })).rejects.toMatchObject({ code: "HANDLER_FAILED" });
    expect(calls).toBe(1);
  });

  test("stops retrying if the retries function throws", async () => {
    const { run, comeWith } = setUp();
    comeWith("a");
    const retries = () => {
      throw new Error("also broken");
    };
    await expect(run(() => Promise.reject(new Error("x")), { retries })).rejects.toThrow("after 1 attempt(s)");
  });
});

test("stop() lets in-flight handlers finish and keeps queued messages in order", async () => {
  const { run, comeWith, partition, rest, stop } = setUp();
  const { started, handler, end } = held();
  comeWith("a", "a", "a");
  const done = run(handler);
  await vi.waitFor(() => expect(started).toEqual(["m0"]));
  stop();
  end("m0");
  expect(await done).toEqual({ handled: 1, failed: 0, reason: "stopped" });
  expect(partition.handled).toEqual([0]);
  expect(rest()).toEqual([1, 2]);
});

test("aborts the handler when another process takes over the subscription", async () => {
  const { run, partition, dispatcher, events } = setUp();
  const delivery = partition.deliver(0);
  dispatcher.receive(delivery);
  let tried = 0;
  const done = run(
    ({ payload }, { signal }) => {
      tried++;
      return new Promise((_, reject) => signal.addEventListener("abort", () => reject(new Error(payload))));
    },
    { limit: 1 },
  );
  await vi.waitFor(() => expect(tried).toBe(1));
  partition.source.markLost();
  dispatcher.dropLost(partition.source);
  expect(await done).toMatchObject({ handled: 0 });
  expect([tried, partition.forgotten, events.length]).toEqual([1, [0], 1]);
});

test.each<[string, RunOptions | undefined, unknown]>([
  ["a handler that is not a function", undefined, "handler"],
  ["a misspelt option", { concurency: 2 } as RunOptions, () => {}],
  ["a concurrency of 0", { concurrency: 0 }, () => {}],
  ["an unknown order", { order: "topic" as "key" }, () => {}],
  ["a negative number of retries", { retries: -1 }, () => {}],
])("run() rejects %s with a TypeError", async (_, options, handler) => {
  const { run } = setUp();
  await expect(run(handler as Handler<string>, options)).rejects.toThrow(TypeError);
});

describe("the delay before a retry", () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  /** The milliseconds between the attempts of a handler that fails `failures` times. */
  async function delaysOf(failures: number, fail: Handler<string>, options: RunOptions): Promise<number[]> {
    const { run, comeWith } = setUp();
    comeWith("a");
    const times: number[] = [];
    const handler: Handler<string> = (message, context) => times.push(Date.now()) <= failures && fail(message, context);
    const done = run(handler, { limit: 1, ...options });
    await vi.runAllTimersAsync();
    expect(await done).toMatchObject({ handled: 1 });
    return times.slice(1).map((time, i) => time - (times[i] as number));
  }

  test.each([{}, { retries: () => 5 }])("waits for the delay passed to nack() (options: %o)", async (options) => {
    expect(await delaysOf(2, ({ nack }) => nack({ delayMs: 7_000 }), options)).toEqual([7_000, 7_000]);
  });

  test("backs off exponentially from 100 ms to 30 s, with jitter", async () => {
    const delays = await delaysOf(14, () => Promise.reject(new Error("not yet")), { retries: 14 });
    const ceilings = [100, 200, 400, 800, 1_600, 3_200, 6_400, 12_800, 25_600, 30_000, 30_000, 30_000, 30_000, 30_000];
    expect(delays).toHaveLength(ceilings.length);
    for (const [i, ceiling] of ceilings.entries()) {
      expect(delays[i]).toBeGreaterThanOrEqual(ceiling / 2);
      expect(delays[i]).toBeLessThanOrEqual(ceiling);
    }
  });
});
