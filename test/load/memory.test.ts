import { afterEach, expect, test, vi } from "vitest";
import {
  growth,
  heldByTenths,
  heldByTenthsReceived,
  idleProducers,
  idleSubscriptions,
  leftByClosedProducers,
} from "../unit/support/memory-use.ts";
import { virtualTime } from "../unit/support/virtual-time.ts";

// Memory is measured after a full garbage collection. bench/ does the same at greater length.

afterEach(() => void vi.useRealTimers());

test("50,000 sends hold memory flat", async () => {
  const held = await heldByTenths(50_000);
  expect(growth(held), `bytes held after each tenth: ${held.join(", ")}`).toBeLessThanOrEqual(1.05);
});

test("50,000 messages received hold memory flat", async () => {
  const held = await heldByTenthsReceived(50_000);
  expect(growth(held), `bytes held after each tenth: ${held.join(", ")}`).toBeLessThanOrEqual(1.05);
});

test("10,000 idle producers on 1,000 topics hold less than 4 KiB each", async () => {
  const { danube, bytesEach } = await idleProducers(10_000, 1_000);
  expect(await bytesEach()).toBeLessThan(4_096);
  await danube.close();
});

test("10,000 that have sent make no calls in an hour, have no timers, and hold no more after it", async () => {
  const time = virtualTime();
  const { danube, broker, bytesEach } = await idleProducers(10_000, 1_000, 1);
  const before = broker.calls();
  // A third one watches for stalls, and ends two samples after the last message.
  expect(time.timers()).toBeLessThanOrEqual(3);
  await time.advance(2_000);
  // Two for the client: it looks for connections that are not used, and for messages whose time is over.
  expect(time.timers()).toBeLessThanOrEqual(2);
  await time.advance(3_600_000);
  expect(time.timers()).toBeLessThanOrEqual(1);
  expect(broker.calls()).toBe(before);
  expect(await bytesEach()).toBeLessThan(4_096);
  await danube.close();
  expect(time.timers()).toBe(0);
});

test("producers that are closed before they have sent anything are let go at once", async () => {
  // What remains for a minute: who owns their topics.
  expect(await leftByClosedProducers(1_000)).toBeLessThan(1_536);
});

test("10,000 idle subscriptions hold less than 8 KiB each, and ask their brokers 50 times a second in all", async () => {
  const { bytesEach, calls, end } = await idleSubscriptions(10_000);
  expect(await bytesEach()).toBeLessThan(8_192);
  const [before, since] = [await calls("HealthCheck"), performance.now()];
  await new Promise((resolve) => setTimeout(resolve, 3_000));
  const asked = (await calls("HealthCheck")) - before;
  expect(asked).toBeGreaterThan(0);
  // They are asked four times a second, 13 each time.
  expect(asked).toBeLessThanOrEqual(13 * (1 + Math.ceil((performance.now() - since) / 250)));
  await end();
});
