import { expect, test } from "vitest";
import { createSendRate } from "../../../src/producer/pipeline/send-rate.ts";

function setUp(maxWaitMs = 15_000) {
  let time = 0;
  const rate = createSendRate(time);
  /** Returns the number of messages of `size` bytes that may be queued. */
  const limit = (size = 100) => {
    let messages = 0;
    while (rate.allows(messages, messages * size, maxWaitMs, time)) {
      messages++;
    }
    return messages;
  };
  /** Acknowledges `count` messages at once after each of `bursts` pauses, while the application awaits `ready()`. */
  const acknowledge = (bursts: number, pauseMs: number, count = 1, size = 100) => {
    for (let i = 0; i < bursts; i++) {
      time += pauseMs;
      for (let j = 0; j < count; j++) {
        rate.record(size);
        rate.allows(0, 0, maxWaitMs, time);
      }
    }
  };
  return { acknowledge, limit };
}

test("allows 64 messages, and the bytes of a very slow link, until something is acknowledged", () => {
  expect([setUp().limit(), setUp().limit(50_000), setUp().limit(500_000), setUp(100).limit()]).toEqual([64, 5, 1, 16]);
});

test("adds the messages that were acknowledged in four seconds, or in the allowed wait if that is shorter", () => {
  const [long, short] = [setUp(), setUp(1_000)];
  long.acknowledge(2_000, 10);
  short.acknowledge(2_000, 10);
  expect([long.limit(), short.limit()]).toEqual([64 + 400, 64 + 100]);
});

test("does not take a burst of acknowledgements for a fast link", () => {
  const { acknowledge, limit } = setUp();
  acknowledge(1, 400, 256);
  expect(limit()).toBe(64 + 256);
  acknowledge(100, 400, 256);
  expect(limit()).toBeGreaterThan(2_560);
  expect(limit()).toBeLessThan(3_000);
});

test("does not apply the rate of small messages to large ones", () => {
  const { acknowledge, limit } = setUp();
  acknowledge(10_000, 1);
  expect(limit(500_000)).toBe(2);
});

test("follows a broker that slows down", () => {
  const { acknowledge, limit } = setUp();
  acknowledge(10_000, 1);
  acknowledge(100, 100);
  expect(limit()).toBe(64 + 40);
});

test("starts again from the initial allowance after an idle period", () => {
  const { acknowledge, limit } = setUp();
  acknowledge(10_000, 1);
  acknowledge(1, 3_600_000);
  expect(limit()).toBeLessThan(70);
});
