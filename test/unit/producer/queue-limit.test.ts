import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { createQueueLimit } from "../../../src/producer/pipeline/queue-limit.ts";
import { settled, trackPromise } from "../../support/outcomes.ts";
import { seeded } from "../../support/random.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const wide = { wouldBeLate: () => false, maxMessages: 1_000, maxBytes: 1_000_000, maxMessageBytes: 100 };

test("ready() waits while the queue is draining too slowly", async () => {
  let isLate = false;
  const limit = createQueueLimit({ ...wide, wouldBeLate: () => isLate });
  // An empty queue is never late.
  isLate = true;
  await limit.ready();
  expect(limit.tryAcquire(10)).toBe(true);
  const waiting = trackPromise(limit.ready());
  await settled();
  expect(waiting.state).toBe("pending");
  expect(limit.tryAcquire(10)).toBe(true);
  limit.release(10);
  await settled();
  expect(waiting.state).toBe("pending");
  isLate = false;
  limit.release(10);
  await settled();
  expect(waiting.state).toBe("resolved");
});

describe("tryAcquire", () => {
  test("accepts messages up to the maxMessages limit", () => {
    const limit = createQueueLimit({ ...wide, maxMessages: 3 });
    expect([1, 1, 1, 1].map((size) => limit.tryAcquire(size))).toEqual([true, true, true, false]);
    expect([limit.messages(), limit.bytes()]).toEqual([3, 3]);
    limit.release(1);
    expect(limit.tryAcquire(5)).toBe(true);
    expect([limit.messages(), limit.bytes()]).toEqual([3, 7]);
  });

  test("accepts messages up to the maxBytes limit", () => {
    const limit = createQueueLimit({ ...wide, maxBytes: 100 });
    expect(limit.tryAcquire(60)).toBe(true);
    expect(limit.tryAcquire(41)).toBe(false);
    expect(limit.tryAcquire(40)).toBe(true);
    expect(limit.tryAcquire(1)).toBe(false);
    limit.release(60);
    expect(limit.tryAcquire(60)).toBe(true);
  });

  test("accepts a message of any size if the queue is empty", () => {
    const limit = createQueueLimit({ ...wide, maxBytes: 10 });
    expect(limit.tryAcquire(99)).toBe(true);
    expect(limit.tryAcquire(1)).toBe(false);
    limit.release(99);
    expect(limit.tryAcquire(99)).toBe(true);
  });

  test("does not count rejected messages toward the queue limit", () => {
    const limit = createQueueLimit({ ...wide, maxMessages: 1 });
    limit.tryAcquire(5);
    limit.tryAcquire(5);
    expect([limit.messages(), limit.bytes()]).toEqual([1, 5]);
    limit.release(5);
    expect([limit.messages(), limit.bytes()]).toEqual([0, 0]);
  });
});

describe("ready", () => {
  test("resolves only when the queue has free capacity", async () => {
    const limit = createQueueLimit({ ...wide, maxMessages: 2 });
    limit.tryAcquire(1);
    const first = trackPromise(limit.ready());
    await settled();
    expect(first.state).toBe("resolved");
    limit.tryAcquire(1);
    const second = trackPromise(limit.ready());
    await vi.advanceTimersByTimeAsync(1_000);
    expect(second.state).toBe("pending");
    limit.release(1);
    await settled();
    expect(second.state).toBe("resolved");
  });

  test("waits until the queue has capacity for a message of the maximum size", async () => {
    const limit = createQueueLimit({ ...wide, maxBytes: 250 });
    limit.tryAcquire(151);
    const waiting = trackPromise(limit.ready());
    await vi.advanceTimersByTimeAsync(1_000);
    expect(waiting.state).toBe("pending");
    limit.release(151);
    limit.tryAcquire(150);
    await settled();
    expect(waiting.state).toBe("resolved");
    expect(limit.tryAcquire(100)).toBe(true);
  });

  test("lets concurrent callers fill half of a small queue without waiting for a response or a timer", async () => {
    const limit = createQueueLimit({ ...wide, maxBytes: 100 });
    for (let i = 0; i < 80; i++) {
      void limit.ready().then(() => limit.tryAcquire(1));
    }
    for (let i = 0; i < 80; i++) {
      await settled();
    }
    expect(limit.messages()).toBe(51);
  });

  test("lets one late message exceed a small limit, but only after ready()", async () => {
    const limit = createQueueLimit({ ...wide, maxBytes: 100 });
    limit.tryAcquire(10);
    expect(limit.tryAcquire(100)).toBe(false);
    for (let i = 0; i < 5; i++) {
      await limit.ready();
      await vi.advanceTimersByTimeAsync(1_000);
    }
    // Unused calls do not add up to more capacity.
    expect([limit.tryAcquire(100), limit.tryAcquire(1)]).toEqual([true, false]);
  });

  test("does not deadlock when maxBytes is below the maximum message size", async () => {
    const limit = createQueueLimit({ ...wide, maxBytes: 10 });
    await limit.ready();
    expect(limit.tryAcquire(100)).toBe(true);
    const next = trackPromise(limit.ready());
    await vi.advanceTimersByTimeAsync(1_000);
    expect(next.state).toBe("pending");
    limit.release(100);
    await settled();
    expect(next.state).toBe("resolved");
  });

  test("grants each free slot to one waiter in FIFO order", async () => {
    const limit = createQueueLimit({ ...wide, maxMessages: 1 });
    const order: number[] = [];
    const use = async (name: number) => {
      await limit.ready();
      expect(limit.tryAcquire(1)).toBe(true);
      order.push(name);
    };
    const all = [1, 2, 3].map(use);
    for (const done of [1, 2, 3]) {
      await settled();
      expect(order).toHaveLength(done);
      limit.release(1);
    }
    await Promise.all(all);
    expect(order).toEqual([1, 2, 3]);
  });

  test("passes an unused reservation to the next waiter", async () => {
    const limit = createQueueLimit({ ...wide, maxMessages: 1 });
    await limit.ready();
    const next = trackPromise(limit.ready());
    await settled();
    expect(next.state).toBe("pending");
    await vi.advanceTimersByTimeAsync(10);
    expect(next.state).toBe("resolved");
  });

  test("leaves no timer when idle", async () => {
    const limit = createQueueLimit(wide);
    for (let i = 0; i < 50; i++) {
      await limit.ready();
      limit.tryAcquire(1);
    }
    await vi.advanceTimersByTimeAsync(10);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("releaseAll() resolves all waiters", async () => {
    const limit = createQueueLimit({ ...wide, maxMessages: 1 });
    limit.tryAcquire(1);
    const waiting = [trackPromise(limit.ready()), trackPromise(limit.ready())];
    await settled();
    expect(waiting.map(({ state }) => state)).toEqual(["pending", "pending"]);
    limit.releaseWaiters();
    await settled();
    expect(waiting.map(({ state }) => state)).toEqual(["resolved", "resolved"]);
  });

  test("guarantees that enter() succeeds after ready() for random sizes and limits", async () => {
    for (let seed = 1; seed <= 60; seed++) {
      const random = seeded(seed);
      const limits = {
        maxMessages: 1 + random.below(8),
        maxBytes: 1 + random.below(600),
        maxMessageBytes: 1 + random.below(200),
      };
      const limit = createQueueLimit({ ...limits, wouldBeLate: () => false });
      const admittedSizes: number[] = [];
      let entered = 0;
      const sender = async () => {
        for (let i = 0; i < 10; i++) {
          await limit.ready();
          const size = 1 + random.below(limits.maxMessageBytes);
          expect({ seed, limits, let: limit.tryAcquire(size) }).toEqual({ seed, limits, let: true });
          admittedSizes.push(size);
          entered++;
          expect(limit.messages()).toBeLessThanOrEqual(limits.maxMessages);
          // Only a message that is larger than half of the limit may exceed it.
          const isOversized = size > limits.maxBytes / 2 && limit.bytes() - size <= limits.maxBytes / 2;
          expect(limit.bytes() <= limits.maxBytes || isOversized).toBe(true);
        }
      };
      const senders = Promise.all(Array.from({ length: 1 + random.below(6) }, sender));
      const finished = trackPromise(senders);
      for (let turn = 0; turn < 1_000 && finished.state === "pending"; turn++) {
        await vi.advanceTimersByTimeAsync(random.below(2));
        if (admittedSizes.length > 0) {
          limit.release(admittedSizes.splice(random.below(admittedSizes.length), 1)[0] as number);
        }
        await settled();
      }
      await senders;
      for (const size of admittedSizes.splice(0)) {
        limit.release(size);
      }
      expect(entered % 10).toBe(0);
      expect([limit.messages(), limit.bytes()]).toEqual([0, 0]);
    }
  });
});
