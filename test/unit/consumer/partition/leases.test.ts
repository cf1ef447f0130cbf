import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { Delivery } from "../../../../src/consumer/delivery.ts";
import { createLeases, type LeasesOptions } from "../../../../src/consumer/partition/leases.ts";
import { type VirtualTime, virtualTime } from "../../../support/virtual-time.ts";
import { fakePartition } from "../messages.ts";

let time: VirtualTime;
beforeEach(() => {
  time = virtualTime();
});
afterEach(() => void vi.useRealTimers());

/** Simulates a consumer with unacknowledged messages, and records its extension requests. */
function setUp({
  ackTimeoutMs = 30_000,
  ...options
}: {
  ackTimeoutMs?: number | "unknown";
  readAckTimeout?: LeasesOptions["readAckTimeout"];
  extend?: LeasesOptions["extend"];
} = {}) {
  const { deliver } = fakePartition();
  const startedAt = performance.now();
  const extensions: { offset: number; at: number; ms: number }[] = [];
  const lost: Delivery[] = [];
  const open = new Set<Delivery>();
  const leases = createLeases({
    ackTimeoutMs: () => (ackTimeoutMs === "unknown" ? undefined : ackTimeoutMs),
    async readAckTimeout() {},
    onGone: (delivery) => lost.push(delivery),
    ...options,
    extend(delivery, ms) {
      extensions.push({ offset: Number(delivery.message.msgId?.topicOffset), at: performance.now() - startedAt, ms });
      return options.extend?.(delivery, ms) ?? Promise.resolve("extended");
    },
  });
  return {
    leases,
    extensions,
    lost,
    open,
    deliver(offset: number) {
      const delivery = { ...deliver(offset), deliveredAt: performance.now() };
      open.add(delivery);
      return delivery;
    },
    /** Advances time, ticking four times per second as a consumer does. */
    async pass(ms: number) {
      for (let passed = 0; passed < ms; passed += 250) {
        await time.advance(250);
        leases.tick([...open]);
        await time.settle();
      }
    },
  };
}

describe("the lease of a long-running message", () => {
  test("extends a lease at intervals that grow from 20 s to 120 s", async () => {
    const { deliver, pass, extensions } = setUp();
    deliver(0);
    await pass(600_000);
    expect(extensions.map(({ at, ms }) => [Math.round(at / 1_000), ms])).toEqual([
      [20, 50_000],
      [60, 90_000],
      [140, 130_000],
      [260, 130_000],
      [380, 130_000],
      [500, 130_000],
    ]);
  });

  test("keeps a lease valid regardless of how the broker calculates the new deadline", { tags: "slow" }, async () => {
    for (const adds of [true, false]) {
      let deadline = performance.now() + 30_000;
      const { deliver, pass } = setUp({
        async extend(_, ms) {
          expect(performance.now()).toBeLessThan(deadline);
          deadline = (adds ? deadline : performance.now()) + ms;
          return "extended";
        },
      });
      deliver(0);
      await pass(3_600_000);
      expect(performance.now()).toBeLessThan(deadline);
    }
  });

  test("does not extend a lease if the message is handled within 20 s", async () => {
    const { deliver, pass, open, extensions } = setUp();
    for (let offset = 0; offset < 10; offset++) {
      const delivery = deliver(offset);
      await pass(19_500);
      open.delete(delivery);
    }
    expect(extensions).toEqual([]);
  });

  test("scales the lease extension intervals with the ack timeout", async () => {
    const { deliver, pass, extensions } = setUp({ ackTimeoutMs: 3_000 });
    deliver(0);
    await pass(30_000);
    expect(extensions.map(({ at, ms }) => [at, ms])).toEqual([
      [2_000, 5_000],
      [6_000, 9_000],
      [14_000, 13_000],
      [26_000, 13_000],
    ]);
  });

  test("resets the lease extension interval after a redelivery", async () => {
    const { deliver, pass, extensions } = setUp();
    const delivery = deliver(0);
    await pass(70_000);
    delivery.deliveredAt = performance.now();
    await pass(25_000);
    expect(extensions.map(({ at, ms }) => [at, ms])).toEqual([
      [20_000, 50_000],
      [60_000, 90_000],
      [90_000, 50_000],
    ]);
  });
});

describe("an unknown timeout", () => {
  test("is raised to the default in three steps", async () => {
    const { deliver, pass, extensions } = setUp({ ackTimeoutMs: "unknown" });
    deliver(0);
    await pass(70_000);
    expect(extensions.map(({ at, ms }) => [at, ms])).toEqual([
      [500, 4_000],
      [3_500, 10_000],
      [10_000, 15_000],
      [20_000, 50_000],
      [60_000, 90_000],
    ]);
  });

  test("waits only briefly for its reading", async () => {
    const { deliver, pass, extensions } = setUp({
      ackTimeoutMs: "unknown",
      readAckTimeout: () => new Promise(() => {}),
    });
    deliver(0);
    await pass(1_000);
    expect(extensions).toEqual([{ offset: 0, at: 750, ms: 4_000 }]);
  });

  test("does not expire early while the event loop is blocked", async () => {
    const { deliver, pass, leases, extensions } = setUp({ ackTimeoutMs: "unknown" });
    const delivery = deliver(0);
    await time.advance(12_000);
    expect(leases.isExpired(delivery)).toBe(false);
    await pass(1_000);
    expect([leases.isExpired(delivery), extensions.map(({ ms }) => ms)]).toEqual([false, [29_000]]);
  });
});

describe("an extension request without a response", () => {
  test("retries a failed lease extension before the lease expires", async () => {
    let fails = 0;
    const { deliver, pass, leases } = setUp({
      async extend() {
        if (++fails % 4 !== 0) {
          throw new Error("no answer");
        }
        return "extended";
      },
    });
    const delivery = deliver(0);
    await pass(300_000);
    expect(fails).toBe(4 * 4);
    expect(leases.isExpired(delivery)).toBe(false);
  });

  test("treats the lease as expired if a lease extension hangs", async () => {
    const { deliver, pass, leases } = setUp({ extend: () => new Promise(() => {}) });
    const delivery = deliver(0);
    await pass(60_000);
    expect(leases.isExpired(delivery)).toBe(true);
  });
});

test("does not repeat an extension that has been refused", async () => {
  const { deliver, pass, leases, extensions } = setUp({ extend: async () => "unsupported" });
  const delivery = deliver(0);
  await pass(60_000);
  expect([extensions.length, leases.isExpired(delivery)]).toEqual([1, true]);
});

test("treats a lease as expired after a long process pause", async () => {
  const { deliver, pass, leases } = setUp();
  const delivery = deliver(0);
  await pass(21_000);
  await time.advance(100_000);
  await pass(5_000);
  expect(leases.isExpired(delivery)).toBe(true);
  delivery.deliveredAt = performance.now();
  expect(leases.isExpired(delivery)).toBe(false);
});

test("reports a revoked lease once and stops extending it", async () => {
  const { deliver, pass, leases, extensions, lost } = setUp({ extend: async () => "gone" });
  const delivery = deliver(0);
  await pass(100_000);
  expect(extensions).toHaveLength(1);
  expect(lost).toEqual([delivery]);
  expect(leases.isExpired(delivery)).toBe(true);
});

test("limits concurrent requests when extending 10,000 leases", { tags: "slow" }, async () => {
  let [inFlight, maxInFlight] = [0, 0];
  const { deliver, pass, extensions, leases, open } = setUp({
    async extend() {
      maxInFlight = Math.max(maxInFlight, ++inFlight);
      // Simulates 50 ms of latency.
      await new Promise((resolve) => setTimeout(resolve, 50));
      inFlight--;
      return "extended";
    },
  });
  for (let offset = 0; offset < 10_000; offset++) {
    deliver(offset);
  }
  await pass(31_000);
  expect(new Set(extensions.map(({ offset }) => offset)).size).toBe(10_000);
  expect(extensions).toHaveLength(10_000);
  expect(maxInFlight).toBe(64);
  expect([...open].some((delivery) => leases.isExpired(delivery))).toBe(false);
});
