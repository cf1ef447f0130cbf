import { afterEach, expect, test, vi } from "vitest";
import {
  growth,
  heldByTenths,
  heldByTenthsReceived,
  heldByTenthsSubscribed,
  idleProducers,
  idleSubscriptions,
  leftByClosedProducers,
} from "../../support/memory-use.ts";
import { type Scale, scaledClients, small } from "../../support/scale-use.ts";
import { virtualTime } from "../../support/virtual-time.ts";

// Memory is measured after a full garbage collection. bench/ has longer versions of these measurements.

afterEach(() => void vi.useRealTimers());

test("memory usage stays flat over 50,000 sends", async () => {
  const held = await heldByTenths(50_000);
  expect(growth(held), `bytes held after each tenth: ${held.join(", ")}`).toBeLessThanOrEqual(1.05);
});

test("memory usage stays flat over 50,000 received messages", async () => {
  const held = await heldByTenthsReceived(50_000);
  expect(growth(held), `bytes held after each tenth: ${held.join(", ")}`).toBeLessThanOrEqual(1.05);
});

test("memory usage stays flat over messages from 100,000 short-lived producers", async () => {
  // The duplicate filter is full after the second tenth.
  const held = await heldByTenthsReceived(100_000, 100_000);
  expect(growth(held), `bytes held after each tenth: ${held.join(", ")}`).toBeLessThanOrEqual(1.05);
});

test("a closed subscription leaves less than 2 KiB, although it had messages in its queue", async () => {
  // What remains is its handled IDs and its epoch, whose numbers are limited.
  const held = await heldByTenthsSubscribed(3_000);
  const bytesEach = ((held.at(-1) as number) - (held[1] as number)) / 2_400;
  expect(bytesEach, `bytes held after each tenth: ${held.join(", ")}`).toBeLessThan(2_048);
});

test("10,000 idle producers on 1,000 topics use less than 4 KiB each", async () => {
  const { danube, bytesEach } = await idleProducers(10_000, 1_000);
  expect(await bytesEach()).toBeLessThan(4_096);
  await danube.close();
});

test("10,000 producers make no RPCs during an idle hour", async () => {
  const time = virtualTime();
  const { danube, broker, bytesEach } = await idleProducers(10_000, 1_000, 1);
  const before = broker.calls();
  // The third timer monitors stalls, and stops two samples after the last message.
  expect(time.timers()).toBeLessThanOrEqual(3);
  await time.advance(2_000);
  // The client has two timers: one for idle connections and one for send timeouts.
  expect(time.timers()).toBeLessThanOrEqual(2);
  await time.advance(3_600_000);
  expect(time.timers()).toBeLessThanOrEqual(1);
  expect(broker.calls()).toBe(before);
  expect(await bytesEach()).toBeLessThan(4_352);
  await danube.close();
  expect(time.timers()).toBe(0);
});

test("frees the memory of producers that are closed without sending", async () => {
  // Only the owners of their topics stay cached, for a minute.
  expect(await leftByClosedProducers(1_000)).toBeLessThan(1_536);
});

test("3,000 idle subscriptions use less than 9.5 KiB each", async () => {
  const { bytesEach, calls, end } = await idleSubscriptions(3_000);
  expect(await bytesEach()).toBeLessThan(9_728);
  const [before, since] = [await calls("HealthCheck"), performance.now()];
  await new Promise((resolve) => setTimeout(resolve, 3_000));
  const healthChecks = (await calls("HealthCheck")) - before;
  expect(healthChecks).toBeGreaterThan(0);
  // Health checks run four times per second, in batches of 13.
  expect(healthChecks).toBeLessThanOrEqual(13 * (1 + Math.ceil((performance.now() - since) / 250)));
  await end();
});

test("uses the same amount of memory per topic for 100 and 2,000 topics", async () => {
  const large: Scale = { brokers: 200, topics: 2_000 };
  const held = async (count: number, scale: Scale) => {
    const time = virtualTime();
    const clients = await scaledClients(count, scale);
    const sent = await clients.bytesPerTopic();
    await time.advance(130_000);
    const idle = await clients.bytesPerTopic();
    await clients.close();
    vi.useRealTimers();
    return { sent, idle };
  };
  // Warm up the JIT compiler.
  await held(10, small);
  const measured: string[] = [];
  // Garbage collection is sometimes late, so retry. A real leak fails every attempt.
  for (let turn = 0; turn < 3; turn++) {
    // Use the same total number of topics, so that fixed overhead has the same weight in both.
    const [first, other] = [await held(large.topics / small.topics, small), await held(1, large)];
    // Below 500 bytes the measurement is invalid: older garbage was collected during it.
    if (first.idle > 500 && other.sent <= 1.2 * first.sent && other.idle <= 1.2 * first.idle) {
      return;
    }
    measured.push(`${other.sent} and ${first.sent} bytes after sending, ${other.idle} and ${first.idle} when idle`);
  }
  expect.fail(measured.join("; "));
});
