import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { createLatencyHistogram } from "../../../src/cli/bench/latency-histogram.ts";
import { formatTextReport } from "../../../src/cli/bench/report.ts";
import { type ArrivalTracker, measureLatency, watchArrivals } from "../../../src/cli/bench/workloads.ts";
import type { Subscription } from "../../../src/entries/main.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import type { Producer } from "../../../src/producer/types.ts";
import { run } from "../../support/command.ts";

let broker: EmbeddedBroker;
beforeAll(async () => {
  broker = await startBroker();
});
afterAll(() => broker.close());

test("reports latency percentiles with an error of at most 0.5%", () => {
  const latencies = createLatencyHistogram();
  for (let ms = 1; ms <= 1_000; ms++) {
    latencies.add(ms);
  }
  for (const percent of [50, 90, 99, 99.9]) {
    expect(Math.abs(latencies.percentile(percent) / (percent * 10) - 1)).toBeLessThan(0.0051);
  }
  expect(latencies.percentile(100)).toBe(1_000);
  const [fastest = 0, half = 0, rest = 0] = latencies.bucketCounts([10.5, 500.5, 2_000]);
  expect(fastest + half + rest).toBe(1_000);
  expect(fastest).toBe(10);
  expect(Math.abs(half - 490)).toBeLessThan(5);
  expect(createLatencyHistogram().percentile(99)).toBe(0);
});

test("includes a broker stall in the latency of every message scheduled during the stall", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  // The first send starts a stall of 298 ms, which puts no latency on a bucket boundary. Later sends complete at once.
  let responses: Promise<void> | undefined;
  const arrivals: ArrivalTracker = { waitFor: async () => {}, onMessage: () => {}, ended: new Promise(() => {}) };
  const send = async (payload: Uint8Array) => {
    const number = Buffer.from(payload).readUInt32BE();
    responses ??= new Promise((resolve) => setTimeout(resolve, 298));
    await responses;
    arrivals.onMessage(number);
  };
  const producer = { send } as unknown as Producer;
  const load = { producer, size: 10, durationMs: 600, signal: new AbortController().signal };
  const measuring = measureLatency(load, 200, arrivals);
  await vi.advanceTimersByTimeAsync(1_000);
  const { acknowledged, received, planned, failed } = await measuring;
  expect([acknowledged.count, received.count, planned, failed]).toEqual([120, 120, 120, 0]);
  // 60 messages were due during the stall, and a third of them waited over 200 ms. A loop that awaits each send
  // would have recorded only one.
  for (const latencies of [acknowledged, received]) {
    expect(latencies.bucketCounts([100, 200, 10_000])).toEqual([80, 20, 20]);
  }
});

test("bench prints its measurements and deletes its temporary topic", { timeout: 120_000 }, async () => {
  const environment = { DANUBE_URL: broker.urls[0] as string, DANUBE_ADMIN_URL: broker.adminUrl };
  const { code, stdout, stderr } = await run(["bench", "--for", "300ms", "--json"], "", environment);
  expect(code).toBe(0);
  const report = JSON.parse(stdout);
  expect(report).toMatchObject({ size: 1024, atOnce: 64, failed: 0, dispatch: "reliable" });
  expect(report.publishedPerSecond).toBeGreaterThan(0);
  expect(report.consumedPerSecond).toBeGreaterThan(0);
  expect(report.received.messages).toBe(report.planned);
  expect(report.received.maxMs).toBeGreaterThanOrEqual(report.received.p50Ms);
  expect(stderr).toBe(`sending 1024-byte messages to reliable topic ${report.topic}\n`);
  expect(broker.topics()).toEqual([]);
});

test("reports throughput, latency and the number of failed or lost messages", () => {
  const [acknowledged, received] = [createLatencyHistogram(), createLatencyHistogram()];
  for (const ms of [0.3, 0.7, 0.8, 30]) {
    acknowledged.add(ms);
    received.add(ms);
  }
  const timed = { acknowledged, received, planned: 10, failed: 2 };
  const settings = { topic: "/default/t", dispatch: "reliable", size: 1_000, atOnce: 64, rate: 10 };
  const rates = { published: { messages: 2_000, ms: 1_000 }, consumed: { messages: 1_500, ms: 1_000 } };
  const text = formatTextReport({ ...settings, ...rates, latency: timed });
  expect(text).toContain("published                    2,000 messages/s, 2.0 MB/s");
  expect(text).toMatch(/ {2}received +0\.7 ms +30 ms +30 ms +30 ms +30 ms\n/);
  expect(text).toContain("2 messages of 10 failed");
  expect(text).toContain("4 messages of 10 did not arrive");
  expect(text.match(/^ {2}< .*/gm)).toEqual([
    `  < 0.5 ms      25.0 %  ${"#".repeat(20)}`,
    `  < 1 ms        50.0 %  ${"#".repeat(40)}`,
    "  < 2 ms         0.0 %",
    "  < 5 ms         0.0 %",
    "  < 10 ms        0.0 %",
    "  < 20 ms        0.0 %",
    `  < 50 ms       25.0 %  ${"#".repeat(20)}`,
  ]);
  const nothingReceived = { ...timed, received: createLatencyHistogram(), failed: 10 };
  expect(formatTextReport({ ...settings, ...rates, latency: nothingReceived })).toContain("10 messages of 10 failed");
  expect(formatTextReport({ ...settings, published: undefined, consumed: undefined, latency: timed })).toMatch(
    /^Latency at a fixed rate of 10 messages\/s/,
  );
});

test("a subscription that fails during a measurement causes no unhandled rejection", async () => {
  const failing = new ReadableStream({ start: (controller) => controller.error(new Error("denied")) });
  const { ended } = watchArrivals(failing as unknown as Subscription);
  await new Promise(setImmediate);
  await expect(ended).rejects.toThrow("denied");
});
