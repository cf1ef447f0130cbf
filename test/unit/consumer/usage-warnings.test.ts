import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { createStallMonitor } from "../../../src/cluster/health/stall-monitor.ts";
import { createTopicPublisher } from "../../../src/consumer/dead-letters/topic-publisher.ts";
import { detectStalls } from "../../../src/consumer/diagnostics/stalls.ts";
import type { ResolvedSubscribeOptions } from "../../../src/consumer/options.ts";
import { connect, type RunOptions } from "../../../src/entries/main.ts";
import { createEventLog } from "../../../src/events.ts";
import { startBroker } from "../../../src/testing/start.ts";
import type { BrokerOptions } from "../../../src/testing/types.ts";
import { createDispatcherFixture, fakePartition } from "./messages.ts";

// Warnings for common subscription mistakes, and the cases that must not trigger them.

const topic = "/default/t";

async function start(options: BrokerOptions = {}) {
  const broker = await startBroker(options);
  onTestFinished(() => broker.close());
  const warnings: string[] = [];
  const danube = connect({
    brokers: broker.urls,
    onEvent: (event) => event.type === "warning" && warnings.push(`${event.code}: ${event.message}`),
  });
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  return { broker, danube, warnings };
}

describe("run() with unused concurrency", () => {
  async function warningsFor(
    options: RunOptions,
    { partitions, key }: { partitions?: number; key?: (i: number) => string } = {},
  ) {
    const { broker, danube, warnings } = await start();
    await broker.createTopic(topic, { partitions });
    const subscription = await danube.subscribe({ topic, subscription: "s" });
    for (let i = 0; i < 10; i++) {
      await broker.publish(topic, String(i), { key: key?.(i) });
    }
    await subscription.run(() => new Promise((resolve) => setTimeout(resolve, 20)), { limit: 10, ...options });
    return warnings;
  }

  test("warns once if concurrency is unused because messages have no key", async () => {
    const warnings = await warningsFor({ concurrency: 8 });
    expect(warnings).toEqual([
      expect.stringMatching(/^CONCURRENCY_UNUSED: .* limited to 1 instead of 8.*\{ concurrency: 8, order: "none" \}/),
    ]);
  });

  test.each<[string, RunOptions, Parameters<typeof warningsFor>[1]]>([
    ["messages have keys", { concurrency: 8 }, { key: String }],
    ["all messages have the same key", { concurrency: 8 }, { key: () => "k" }],
    ["each partition has a handler", { concurrency: 4 }, { partitions: 4 }],
    ['order is explicitly "key"', { concurrency: 8, order: "key" }, {}],
    ['order is "none"', { concurrency: 8, order: "none" }, {}],
    ["concurrency is 1", {}, {}],
  ])("does not warn if %s", async (_, options, extraOptions) => {
    expect(await warningsFor(options, extraOptions)).toEqual([]);
  });
});

describe("timed warnings", () => {
  afterEach(() => void vi.useRealTimers());

  test("limits repeated DEAD_LETTERED warnings to one summary per minute", async () => {
    vi.useFakeTimers();
    const warnings: string[] = [];
    const log = createEventLog((event) => event.type === "warning" && warnings.push(event.message));
    const options = { topic, deadLetter: "/default/dead" } as ResolvedSubscribeOptions;
    const createFakeProducer = async () => ({ send() {}, async close() {} }) as never;
    const producers = { create: async () => ({ producer: await createFakeProducer() }) } as never;
    const letters = createTopicPublisher({ producers, cluster: {} as never }, log, options, "/default/dead");
    const send = async (count: number) => {
      for (let i = 0; i < count; i++) {
        await letters.publish(fakePartition().deliver(7), new Error("boom"), new AbortController().signal);
      }
    };
    await send(3);
    const hint =
      'its subscription "dead-letters" keeps the dead letters for "danube-js dead-letters replay", and reading it removes them';
    expect(warnings.splice(0)).toEqual([expect.stringMatching(/Error: boom.* was dead-lettered to \/default\/dead; /)]);
    expect(log.warnings()[0]?.message).toContain(hint);
    for (let minute = 1; minute <= 150; minute++) {
      await vi.advanceTimersByTimeAsync(60_000);
      expect(warnings.splice(0)).toEqual([expect.stringContaining(`(${2 * minute + 1} in total)`)]);
      await send(2);
    }
    await vi.advanceTimersByTimeAsync(600_000);
    expect(warnings.splice(0)).toEqual([expect.stringMatching(/^2 more .* Error: boom \(303 in total\)$/)]);
    expect(vi.getTimerCount()).toBe(0);
    await send(1);
    await letters.close();
    expect(warnings.splice(0)).toEqual([expect.stringMatching(/^1 more .* \(304 in total\)$/)]);
    expect(vi.getTimerCount()).toBe(0);
    expect(log.warnings()).toHaveLength(100);
  });

  test.each([
    ["warns once if no message is acknowledged", Number.POSITIVE_INFINITY, 10, 1],
    ["does not warn while the delivery window has a free slot", Number.POSITIVE_INFINITY, 9, 0],
    ["does not warn about late acks", 19_000, 10, 0],
  ])("ACK_MISSING: %s", async (_, ackAfterMs, count, warnings) => {
    vi.useFakeTimers();
    const { dispatcher, partition, events } = createDispatcherFixture({ isManual: true });
    const monitor = createStallMonitor(dispatcher.config.events);
    monitor.watch({ conditions: () => detectStalls(dispatcher.snapshot(), [], { topic, subscription: "s" }) });
    const rounds = Number.isFinite(ackAfterMs) ? 3 : 1;
    for (let offset = 0; offset < rounds * count; offset += count) {
      for (let i = 0; i < count; i++) {
        const attempt = dispatcher.startAttempt(partition.deliver(offset + i));
        attempt.finish();
        if (Number.isFinite(ackAfterMs)) {
          setTimeout(() => attempt.message.ack(), ackAfterMs);
        }
      }
      await vi.advanceTimersByTimeAsync(30_000);
    }
    monitor.close();
    expect(events).toMatchObject(Array(warnings).fill({ code: "ACK_MISSING" }));
    expect(vi.getTimerCount()).toBe(0);
  });
});
