import { expect, test, vi } from "vitest";
import { iterateBatches, iterateMessages } from "../../../src/consumer/dispatch/loops.ts";
import { run } from "../../../src/consumer/dispatch/run.ts";
import type { Handler, RunOptions } from "../../../src/consumer/subscription.ts";
import { createDispatcherFixture } from "./messages.ts";

// Requeued messages must be redelivered in arrival order, oldest first, whichever of them were started.

function setUp() {
  const trial = createDispatcherFixture();
  return {
    ...trial,
    stop() {
      trial.dispatcher.stop();
    },
    loop: () => iterateMessages(trial.dispatcher),
    run: (handler: Handler<string>, options?: RunOptions) => run(trial.dispatcher, handler, options),
  };
}

test("preserves message order after breaking out of two consecutive loops", async () => {
  const { deliver, loop, dispatcher, rest } = setUp();
  deliver(0, 1, 2);
  for await (const _ of iterateBatches(dispatcher, () => false)) {
    break;
  }
  for await (const _ of loop()) {
    break;
  }
  expect(rest()).toEqual([0, 1, 2]);
});

test("requeues a message immediately if run() ends during a long retry delay", async () => {
  const { deliver, run, rest } = setUp();
  deliver(0, 1, 2);
  const controller = new AbortController();
  const retries = () => {
    setTimeout(() => controller.abort(), 10);
    return 600_000;
  };
  const result = await run(() => Promise.reject(new Error("away")), { retries, signal: controller.signal });
  expect(result).toMatchObject({ reason: "signal" });
  expect(rest()).toEqual([0, 1, 2]);
}, 5_000);

test("preserves message order if run() ends during a short retry delay", async () => {
  const { deliver, run, rest } = setUp();
  deliver(0, 1, 2);
  const controller = new AbortController();
  const retries = () => {
    setTimeout(() => controller.abort(), 10);
    return 100;
  };
  await run(() => Promise.reject(new Error("away")), { retries, signal: controller.signal });
  expect(rest()).toEqual([0, 1, 2]);
});

test.each([0, 1, 2, 3, 4, 5])(
  "handles no more messages once a handler calls stop() (after %i microtasks)",
  async (turns) => {
    const { deliver, run, stop, rest } = setUp();
    deliver(0, 1, 2, 3, 4, 5);
    const seen: string[] = [];
    const result = await run(async ({ payload }) => {
      for (let i = 0; i < turns; i++) {
        await null;
      }
      stop();
      seen.push(payload);
    });
    expect([seen, result.reason]).toEqual([["m0"], "stopped"]);
    expect(rest()).toEqual([1, 2, 3, 4, 5]);
  },
);

test("run() with an already aborted signal resolves without calling the handler", async () => {
  const { deliver, run } = setUp();
  deliver(0);
  const handler = vi.fn();
  expect(await run(handler, { signal: AbortSignal.abort() })).toEqual({ handled: 0, failed: 0, reason: "signal" });
  expect(handler).not.toHaveBeenCalled();
}, 5_000);

test('run() after stop() resolves with the reason "stopped"', async () => {
  const { run, stop } = setUp();
  stop();
  expect(await run(() => {})).toMatchObject({ reason: "stopped" });
});
