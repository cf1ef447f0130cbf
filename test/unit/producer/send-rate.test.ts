import { expect, test } from "vitest";
import { createSendRate } from "../../../src/producer/pipeline/send-rate.ts";

function setUp(horizonMs: number, concurrency = 1) {
  let time = 0;
  const rate = createSendRate({ horizonMs, concurrency }, () => time);
  const steps = (count: number, ms: number, size = 100) => {
    for (let i = 0; i < count; i++) {
      time += ms;
      rate.step(size);
    }
  };
  /** Number of messages allowed in the queue. Above 200, it is rounded up to a multiple of 100. */
  const limit = (size = 100) => {
    let messages = 0;
    while (messages < 100_000 && rate.allows(messages, messages * size)) {
      messages += messages < 200 ? 1 : 100;
    }
    return messages;
  };
  return { rate, steps, limit, idle: (ms: number) => (time += ms) };
}

test("limits the queue to 64 messages until the send rate has been measured", () => {
  expect(setUp(15_000).limit()).toBe(64);
});

test("sizes the queue limit from the send rate and horizonMs", () => {
  const { steps, limit } = setUp(15_000);
  steps(200, 10);
  expect(limit()).toBe(1_500);
  steps(300, 1);
  expect(limit()).toBeGreaterThan(14_000);
  steps(300, 1_000);
  expect(limit()).toBe(16);
});

test("queues fewer messages initially if the timeout is short, unless they are sent concurrently", () => {
  expect([setUp(1_000).limit(), setUp(100).limit(), setUp(100, 256).limit()]).toEqual([5, 2, 64]);
});

test("limits large messages by the measured bandwidth, and assumes 1 Mbit/s until then", () => {
  const size = 500_000;
  const { steps, limit } = setUp(15_000, 256);
  expect([limit(size), limit(8 * size)]).toEqual([4, 2]);
  steps(10, 4_000, size);
  expect(limit(size)).toBe(4);
  steps(300, 500, size);
  expect(limit(size)).toBe(30);
});

test("does not apply the rate of small messages to large ones", () => {
  const { steps, limit } = setUp(15_000);
  steps(200, 1);
  expect(limit(500_000)).toBe(4);
});

test("detects a slow broker after a burst of fast sends", () => {
  const { steps, limit } = setUp(15_000);
  steps(1_000, 0.01);
  expect(limit()).toBeGreaterThan(99_999);
  steps(100, 10);
  expect(limit()).toBeLessThan(2_000);
  steps(300, 0.01);
  expect(limit()).toBeGreaterThan(99_999);
});

test("keeps the send rate estimate stable across idle periods and stalls", () => {
  const { rate, steps, limit, idle } = setUp(15_000);
  steps(200, 1);
  idle(3_600_000);
  rate.begin();
  steps(10, 1);
  expect(limit()).toBeGreaterThan(14_000);
  // A 30 s failover.
  steps(1, 30_000);
  steps(100, 1);
  expect(limit()).toBeGreaterThan(10_000);
});
