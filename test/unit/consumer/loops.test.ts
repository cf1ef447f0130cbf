import { describe, expect, test } from "vitest";
import { iterateBatches, iterateMessages } from "../../../src/consumer/dispatch/loops.ts";
import type { BatchOptions, ReadOptions } from "../../../src/consumer/subscription.ts";
import { DanubeError } from "../../../src/errors.ts";
import { createDispatcherFixture } from "./messages.ts";

function setUp(options?: Parameters<typeof createDispatcherFixture>[0]) {
  const trial = createDispatcherFixture(options);
  return {
    ...trial,
    loop: (readOptions?: ReadOptions) => iterateMessages(trial.dispatcher, readOptions),
    batches: (batchOptions?: BatchOptions) => iterateBatches(trial.dispatcher, () => false, batchOptions),
  };
}

describe("a message loop", () => {
  test("acknowledges a message as soon as the next one is requested", async () => {
    const { loop, deliver, partition } = setUp();
    deliver(0, 1);
    const messages = loop();
    expect((await messages.next()).value.payload).toBe("m0");
    expect(partition.handled).toEqual([]);
    expect((await messages.next()).value.payload).toBe("m1");
    expect(partition.handled).toEqual([0]);
    const third = messages.next();
    await expect.poll(() => partition.handled).toEqual([0, 1]);
    deliver(2);
    expect((await third).value.payload).toBe("m2");
  });

  test.each<[string, () => ReadOptions]>([
    ["limit", () => ({ limit: 2 })],
    ["time", () => ({ forMs: 30 })],
    ["signal", () => ({ signal: AbortSignal.timeout(30) })],
  ])("acknowledges the last message when the loop ends (reason: %s)", async (_, options) => {
    const { loop, deliver, partition } = setUp();
    deliver(0, 1);
    const seen: string[] = [];
    for await (const { payload } of loop(options())) {
      seen.push(payload);
    }
    expect([seen, partition.handled]).toEqual([
      ["m0", "m1"],
      [0, 1],
    ]);
  });

  test("ends the loop after the current message when stop() is called", async () => {
    const { loop, deliver, partition, dispatcher } = setUp();
    deliver(0, 1);
    for await (const _ of loop()) {
      dispatcher.stop();
    }
    expect([partition.handled, dispatcher.snapshot().queued]).toEqual([[0], 1]);
  });

  test("requeues an incomplete batch after stop() instead of yielding it", async () => {
    const { batches, deliver, partition, dispatcher } = setUp();
    deliver(0, 1);
    const next = batches().next();
    await new Promise((resolve) => setImmediate(resolve));
    expect(dispatcher.snapshot().queued).toBe(0);
    dispatcher.stop();
    expect((await next).done).toBe(true);
    expect([partition.handled, dispatcher.snapshot().queued]).toEqual([[], 2]);
  });

  test("requeues the current message when the loop body breaks or throws", async () => {
    const { loop, deliver, partition } = setUp();
    deliver(0, 1);
    for await (const _ of loop()) {
      break;
    }
    const failing = async () => {
      for await (const message of loop()) {
        throw new Error(`${message.payload} ${message.attempt}`);
      }
    };
    await expect(failing()).rejects.toThrow("m0 2");
    const seen: unknown[] = [];
    for await (const { payload, attempt } of loop({ limit: 2 })) {
      seen.push([payload, attempt]);
    }
    expect([seen, partition.handled]).toEqual([
      [
        ["m0", 3],
        ["m1", 1],
      ],
      [0, 1],
    ]);
  });

  test("does not requeue a message that was acknowledged before a break statement", async () => {
    const { loop, deliver, partition, dispatcher } = setUp();
    deliver(0);
    for await (const { ack } of loop()) {
      ack();
      break;
    }
    expect([partition.handled, dispatcher.snapshot().queued]).toEqual([[0], 0]);
  });

  test("redelivers a nacked message after delayMs", async () => {
    const { loop, deliver, partition } = setUp();
    deliver(0, 1);
    const seen: string[] = [];
    for await (const { payload, attempt, nack, ack } of loop({ limit: 3 })) {
      seen.push(payload);
      if (payload === "m0" && attempt === 1) {
        nack({ delayMs: 20 });
        // Ignored: the first ack() or nack() wins.
        ack();
      }
    }
    expect([seen, partition.handled]).toEqual([
      ["m0", "m1", "m0"],
      [1, 0],
    ]);
  });

  test("rejects a second concurrent loop", async () => {
    const { loop, deliver } = setUp();
    deliver(0, 1);
    const first = loop();
    await first.next();
    await expect(loop().next()).rejects.toThrow(TypeError);
    await first.return?.();
    expect((await loop().next()).value.payload).toBe("m0");
  });

  test("throws from the loop when the subscription fails", async () => {
    const { loop, fail } = setUp();
    const next = loop().next();
    fail(new DanubeError("PERMISSION_DENIED", "no longer"));
    await expect(next).rejects.toMatchObject({ code: "PERMISSION_DENIED" });
  });

  test("does not acknowledge automatically in manual mode", async () => {
    const { loop, deliver, partition } = setUp({ isManual: true });
    deliver(0, 1);
    const acks: (() => void)[] = [];
    for await (const { ack } of loop({ limit: 2 })) {
      acks.push(ack);
    }
    expect(partition.handled).toEqual([]);
    acks[1]?.();
    expect(partition.handled).toEqual([1]);
  });
});

describe("batches", () => {
  test("acknowledges a batch when the next batch is requested", async () => {
    const { batches, deliver, partition } = setUp();
    deliver(0, 1, 2);
    const all = batches({ limit: 2 });
    expect((await all.next()).value.map(({ payload }: { payload: string }) => payload)).toEqual(["m0", "m1"]);
    expect(partition.handled).toEqual([]);
    expect((await all.next()).value.map(({ payload }: { payload: string }) => payload)).toEqual(["m2"]);
    expect(partition.handled).toEqual([0, 1]);
  });

  test("redelivers a batch in order after a break statement", async () => {
    const { batches, deliver, partition } = setUp();
    deliver(0, 1, 2);
    for await (const _ of batches()) {
      break;
    }
    const nextBatch = await batches().next();
    expect(nextBatch.value.map(({ payload }: { payload: string }) => payload)).toEqual(["m0", "m1", "m2"]);
    expect(partition.handled).toEqual([]);
  });
});
