import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { createStallMonitor } from "../../../src/cluster/stall-monitor.ts";
import { createDeadLetters } from "../../../src/consumer/dead-letters.ts";
import { stallsOf } from "../../../src/consumer/diagnostics/stalls.ts";
import type { ResolvedSubscribeOptions } from "../../../src/consumer/options.ts";
import { connect, type Message, type RunOptions, type SubscribeOptions } from "../../../src/entries/main.ts";
import { createEventLog } from "../../../src/events.ts";
import { generations } from "../../../src/testing/generations.ts";
import { startBroker } from "../../../src/testing/start.ts";
import type { BrokerOptions } from "../../../src/testing/types.ts";
import { fakePartition, readingTrial } from "./messages.ts";

// What people are warned of who are new to subscriptions, and what they are not.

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

describe("a topic that is there, and that `create` wants reliable", () => {
  const subscribed: SubscribeOptions = { topic, subscription: "s", create: { dispatch: "reliable" } };

  test.each(generations.slice(2))("is not: a warning, on %s", async (generation) => {
    const { danube, warnings } = await start({ generation });
    await danube.createProducer({ topic });
    await danube.subscribe(subscribed);
    await expect
      .poll(() => warnings)
      .toEqual([expect.stringMatching(/^TOPIC_NOT_RELIABLE: .*danube topics delete \/default\/t\)/)]);
  });

  test.each(generations)("is: nothing is told, and there is room for its producer, on %s", async (generation) => {
    const { broker, danube, warnings } = await start({ generation, maxProducersPerTopic: 1 });
    await broker.createTopic(topic);
    const { subscription } = await danube.subscribe(subscribed);
    await danube.subscribe({ ...subscribed, subscription: `${subscription}-2` });
    await new Promise((resolve) => setTimeout(resolve, 100));
    await danube.createProducer({ topic, name: "only", dispatch: "reliable" });
    expect(warnings).toEqual([]);
  });
});

describe("run() with more handlers than it uses", () => {
  async function told(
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

  test("says that messages have no key, once, and what to do", async () => {
    const warnings = await told({ concurrency: 8 });
    expect(warnings).toEqual([
      expect.stringMatching(/^CONCURRENCY_UNUSED: .* handles 1 at once.*\{ concurrency: 8, order: "none" \}/),
    ]);
  });

  test.each<[string, RunOptions, Parameters<typeof told>[1]]>([
    ["messages have keys", { concurrency: 8 }, { key: String }],
    ["messages have one key", { concurrency: 8 }, { key: () => "k" }],
    ["each partition has a handler", { concurrency: 4 }, { partitions: 4 }],
    ["their order was asked for", { concurrency: 8, order: "key" }, {}],
    ["no order was", { concurrency: 8, order: "none" }, {}],
    ["there is one handler", {}, {}],
  ])("says nothing where %s", async (_, options, more) => {
    expect(await told(options, more)).toEqual([]);
  });
});

test("MESSAGE_SET_ASIDE names the option that helps, unless it is used", async () => {
  const { broker, danube, warnings } = await start();
  await broker.createTopic(topic);
  const fail = () => {
    throw new Error("boom");
  };
  for (const deadLetter of [undefined, fail]) {
    const subscription = await danube.subscribe({ topic, subscription: `s-${deadLetter?.name}`, deadLetter });
    await broker.publish(topic, "x");
    await subscription.run(fail, { limit: 1, retries: 0 });
  }
  const aside = warnings.filter((one) => one.startsWith("MESSAGE_SET_ASIDE"));
  expect(aside).toEqual([
    expect.stringContaining("subscribe({ deadLetter:"),
    expect.not.stringContaining("deadLetter"),
  ]);
});

describe("in time", () => {
  afterEach(() => void vi.useRealTimers());

  test("DEAD_LETTERED: the first one, then how many there are once a minute, and the rest at the end", async () => {
    vi.useFakeTimers();
    const told: string[] = [];
    const log = createEventLog((event) => event.type === "warning" && told.push(event.message));
    const options = { topic, deadLetter: "/default/dead" } as ResolvedSubscribeOptions;
    const made = async () => ({ send() {}, close() {} }) as never;
    const producers = { create: async () => ({ producer: await made() }) } as never;
    const letters = createDeadLetters({ subscribe: made, producers }, log, options);
    if (!letters) {
      throw new Error("there are none");
    }
    const send = async (count: number) => {
      for (let i = 0; i < count; i++) {
        await letters.take(
          {} as Message<unknown>,
          fakePartition().give(7),
          new Error("boom"),
          new AbortController().signal,
        );
      }
    };
    await send(3);
    const how = 'subscribe({ topic: "/default/dead", subscription: "dead-letters" })';
    expect(told.splice(0)).toEqual([expect.stringMatching(/Error: boom.* was sent to \/default\/dead; /)]);
    expect(log.warnings()[0]?.message).toContain(how);
    for (let minute = 1; minute <= 150; minute++) {
      await vi.advanceTimersByTimeAsync(60_000);
      expect(told.splice(0)).toEqual([expect.stringContaining(`, ${2 * minute + 1} in all`)]);
      await send(2);
    }
    await vi.advanceTimersByTimeAsync(600_000);
    expect(told.splice(0)).toEqual([expect.stringMatching(/^2 more .* 303 in all$/)]);
    expect(vi.getTimerCount()).toBe(0);
    await send(1);
    await letters.close?.();
    expect(told.splice(0)).toEqual([expect.stringMatching(/^1 more .* 304 in all$/)]);
    expect(vi.getTimerCount()).toBe(0);
    expect(log.warnings()).toHaveLength(1);
  });

  test.each([
    ["never acknowledges", Number.POSITIVE_INFINITY, 10, 1],
    ["forgets some, while the newest is held back for them", Number.POSITIVE_INFINITY, 9, 1],
    ["forgets a few", Number.POSITIVE_INFINITY, 8, 0],
    ["acknowledges late", 19_000, 10, 0],
  ])("ACK_MISSING, once, for a program that %s", async (_, ackAfterMs, count, warnings) => {
    vi.useFakeTimers();
    const { dispatcher, partition, events } = readingTrial({ isManual: true });
    const monitor = createStallMonitor(dispatcher.host.events);
    monitor.watch({ stalls: () => stallsOf(dispatcher, [], { topic, subscription: "s" }) });
    const rounds = Number.isFinite(ackAfterMs) ? 3 : 1;
    for (let offset = 0; offset < rounds * count; offset += count) {
      for (let i = 0; i < count; i++) {
        const one = dispatcher.hand(partition.give(offset + i));
        one.finish();
        if (Number.isFinite(ackAfterMs)) {
          setTimeout(() => one.message.ack(), ackAfterMs);
        }
      }
      await vi.advanceTimersByTimeAsync(30_000);
    }
    monitor.close();
    expect(events).toMatchObject(Array(warnings).fill({ code: "ACK_MISSING" }));
    expect(vi.getTimerCount()).toBe(0);
  });
});
