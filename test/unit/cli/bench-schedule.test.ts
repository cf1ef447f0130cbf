import { expect, test, vi } from "vitest";
import { type ArrivalTracker, measureLatency, measureThroughput } from "../../../src/cli/bench/workloads.ts";
import type { Producer } from "../../../src/producer/types.ts";
import { heldBytes } from "../../support/held-bytes.ts";

// A virtual clock whose timers fire only at its ticks. The simulation's timers are exact.
const clock = vi.hoisted(() => ({ now: 3, tickMs: 1, turns: 0 }));
vi.mock("../../../src/lib/time.ts", () => ({ now: () => clock.now }));
vi.mock("../../../src/lib/timers.ts", () => ({
  delay() {},
  async sleep(ms: number) {
    // The sends that have completed settle first.
    await new Promise(setImmediate);
    clock.now = Math.ceil((clock.now + ms) / clock.tickMs) * clock.tickMs;
  },
}));
vi.mock("../../../src/lib/event-loop.ts", () => ({
  async nextTurn() {
    await new Promise(setImmediate);
    clock.turns++;
    clock.now += 0.1;
  },
}));

async function measureInstantBroker(tickMs: number, rate: number) {
  Object.assign(clock, { tickMs, turns: 0 });
  const arrivals: ArrivalTracker = { waitFor: async () => {}, onMessage() {}, ended: Promise.resolve() };
  const sentAt: number[] = [];
  const producer = { send: async () => sentAt.push(clock.now) } as unknown as Producer;
  const workload = { producer, size: 10, durationMs: 1_000, signal: new AbortController().signal };
  const { acknowledged } = await measureLatency(workload, rate, arrivals);
  const gaps = sentAt.slice(1).map((time, i) => time - (sentAt[i] as number));
  return { count: acknowledged.count, maxMs: acknowledged.percentile(100), maxGapMs: Math.max(...gaps) };
}

test.each([10, 1_000])("the timer tick of Windows distorts neither a rate of %i nor its latency", async (rate) => {
  const { count, maxMs, maxGapMs } = await measureInstantBroker(15.625, rate);
  expect([count, maxMs]).toEqual([rate, 0]);
  expect(maxGapMs).toBeLessThan(1_000 / rate + 0.2);
});

test("fine timers need no busy wait", async () => {
  expect(await measureInstantBroker(1, 1_000)).toMatchObject({ count: 1_000, maxMs: 0 });
  expect(clock.turns).toBe(0);
});

test("a throughput measurement retains nothing per message", { tags: "slow", timeout: 60_000 }, async () => {
  const arrivals: ArrivalTracker = { waitFor: async () => {}, onMessage() {}, ended: Promise.resolve() };
  const held: number[] = [];
  clock.now = 0;
  const producer = {
    send: async () => ++clock.now % 20_000 === 0 && held.push(await heldBytes()),
  } as unknown as Producer;
  await measureThroughput(
    { producer, size: 10, durationMs: 40_000, signal: new AbortController().signal },
    1,
    arrivals,
  );
  const [before, after] = held as [number, number];
  expect((after - before) / 20_000).toBeLessThan(50);
});
