import { expect, test, vi } from "vitest";
import type { Cluster } from "../../src/cluster/cluster.ts";
import { createStallMonitor } from "../../src/cluster/health/stall-monitor.ts";
import { OwnerChanges } from "../../src/cluster/routing/owner-changes.ts";
import { epochOf } from "../../src/cluster/topics/subscription-epochs.ts";
import { HandledIds } from "../../src/consumer/deduplication/handled-ids.ts";
import type { Delivery } from "../../src/consumer/delivery.ts";
import type { Message } from "../../src/entries/main.ts";
import { createProducerMemoryCache } from "../../src/producer/cache/memory-cache.ts";
import { createGrowthWatchers } from "../../src/producer/diagnostics/growth-watcher.ts";
import { SendStalls } from "../../src/producer/diagnostics/send-stalls.ts";
import type { ResolvedProducerOptions } from "../../src/producer/options.ts";
import { createSharedRoutes } from "../../src/producer/routing.ts";
import { numberedTexts } from "../support/collect.ts";
import { createFixture, texts, warningsOf } from "../support/fixture.ts";

// Exceeds each internal limit slightly. An eviction may cost time or a duplicate, but never a message or its order.
const topic = "/default/orders";
const billing = { topic, subscription: "billing", create: { dispatch: "reliable" } } as const;
const range = (length: number) => Array.from({ length }, (_, i) => i);

test("delivers concurrent replies to 101 reply topics", async () => {
  const { danube, broker } = await createFixture({ maxUnackedMessages: 300 });
  const orders = await danube.subscribe(billing);
  const replyTopics = range(101).map((i) => `/default/to-${i}-replies`);
  await Promise.all(replyTopics.map((name) => broker.createTopic(name)));
  for (const name of [...replyTopics, ...replyTopics]) {
    await broker.publish(topic, "request", { attributes: { "x-danube-reply-to": name } });
  }
  const options = { concurrency: 300, order: "none", retries: 0, limit: 202 } as const;
  expect(await orders.run(({ reply }) => reply("done"), options)).toMatchObject({ handled: 202 });
  expect(replyTopics.map((name) => broker.messages(name).length)).toEqual(replyTopics.map(() => 2));
});

test("resolves 201 concurrent requests", async () => {
  const { danube } = await createFixture();
  void (await danube.subscribe(billing)).run(({ reply, text }) => reply(text()));
  const { request } = await danube.createRequester({ topic });
  const replies = await Promise.all(numberedTexts(201).map((text) => request(text)));
  expect(replies.map(({ text }) => text())).toEqual(numberedTexts(201));
});

test("preserves the order of more than 1,000 queued messages with the same key", async () => {
  const { danube, broker } = await createFixture({ maxUnackedMessages: 2_000 });
  const orders = await danube.subscribe(billing);
  for (const text of numberedTexts(1_002)) {
    await broker.publish(topic, text, { key: "busy" });
  }
  await broker.publish(topic, "other", { key: "other" });
  await expect.poll(() => orders.status().received).toBe(1_003);
  const handled: string[] = [];
  const handler = async ({ text }: Message) => {
    await new Promise((resolve) => setTimeout(resolve, handled.length === 0 ? 200 : 0));
    handled.push(text());
  };
  await orders.run(handler, { concurrency: 2, limit: 1_003 });
  expect(handled.filter((text) => text !== "other")).toEqual(numberedTexts(1_002));
  expect(handled).toContain("other");
});

test("loses no messages when redeliveries exceed the client's tracking limit", async () => {
  const { danube, broker } = await createFixture({ faults: ["cursor-is-stored-late"], maxUnackedMessages: 100 });
  const orders = await danube.subscribe({ ...billing, type: "exclusive" });
  await broker.moveTopic(topic, 0);
  // A Subscribe that arrives while the topic has no owner is retried, so the count varies.
  await expect.poll(() => broker.calls("Subscribe") > 1 && orders.status().ready, { timeout: 10_000 }).toBe(true);
  const handled: string[] = [];
  void orders.run(({ text }) => handled.push(text()));
  for (const text of numberedTexts(2_001)) {
    await broker.publish(topic, text);
  }
  await broker.acknowledged(topic, "billing", 30_000);
  await broker.restart(0);
  await broker.publish(topic, "last");
  await expect.poll(() => handled.at(-1), { timeout: 30_000 }).toBe("last");
  expect([...new Set(handled)]).toEqual([...numberedTexts(2_001), "last"]);
});

test("acknowledges messages from more than 100 producers", async () => {
  const { danube, broker } = await createFixture();
  const orders = await danube.subscribe(billing);
  for (const name of numberedTexts(101)) {
    await (await danube.createProducer({ topic, name })).send(name);
  }
  expect(await texts(orders, 101)).toEqual(numberedTexts(101));
  await broker.acknowledged(topic, "billing");
  expect(warningsOf(danube)).toEqual([]);
});

const message = { publishTime: 1 };

test("remembers at least 50,000 and at most 100,000 deduplication IDs", () => {
  const handled = new HandledIds(topic, "limits", "cluster");
  const deliveries = range(100_001).map((i) => ({ customId: `row ${i}`, message }) as Delivery);
  const keyOf = (delivery: Delivery) => handled.keyOf(delivery) as string;
  for (const delivery of deliveries) {
    handled.add(delivery, keyOf(delivery));
  }
  const remembered = deliveries.map((delivery) => handled.has(delivery, keyOf(delivery)));
  expect([remembered[0], remembered.slice(-50_000).every(Boolean)]).toEqual([false, true]);
});

test("a Worker request remembers 10,000 deduplication IDs whose Ack is unconfirmed", () => {
  const handled = new HandledIds(topic, "unconfirmed", "cluster", new Map());
  const source = { dispatch: "reliable" };
  const deliveries = range(10_001).map((i) => ({ customId: `row ${i}`, message, source }) as Delivery);
  const keyOf = (delivery: Delivery) => handled.keyOf(delivery) as string;
  for (const delivery of deliveries) {
    handled.add(delivery, keyOf(delivery));
  }
  expect(deliveries.slice(0, 2).map((delivery) => handled.has(delivery, keyOf(delivery)))).toEqual([false, true]);
});

test("assigns a new epoch to a subscription that was evicted from the epoch cache", () => {
  const epochs = range(16_385).map((i) => epochOf(topic, `page ${i}`));
  expect(epochs).not.toContainEqual(epochOf(topic, "page 0"));
  expect(epochOf(topic, "page 16384")).toBe(epochs.at(-1));
});

test("evicts the oldest cached producer when there are more than 1,000", () => {
  const knownProducers = createProducerMemoryCache();
  const schema = {};
  const optionsOf = (i: number) => ({ topic: `/default/t${i}`, schema }) as ResolvedProducerOptions;
  for (const i of range(1_001)) {
    knownProducers.add(optionsOf(i), { partitions: 0, producers: [{ current: {} } as never] });
  }
  expect([0, 1, 1_000].map((i) => knownProducers.find(optionsOf(i)) !== undefined)).toEqual([false, true, true]);
});

test("restarts an evicted rotation at a random partition, and routes a key to the same partition", () => {
  const routeFor = createSharedRoutes();
  const partitionOf = (i: number, key?: string) => routeFor(`/default/t${i}`)({ key, attributes: {} }, 64);
  const before = partitionOf(0, "customer");
  using random = vi.spyOn(Math, "random").mockReturnValue(0);
  for (const i of range(10_001)) {
    partitionOf(i);
  }
  random.mockReturnValue(0.5);
  expect([partitionOf(1), partitionOf(0), partitionOf(0, "customer")]).toEqual([1, 32, before]);
});

test("evicts the oldest growth check of cached producers when there are more than 1,000", () => {
  const watchGrowth = createGrowthWatchers();
  const createWatcher = (i: number) =>
    watchGrowth({ topic: `/default/t${i}`, partitions: 2, purpose: undefined }, { partitions: 2, isCached: true });
  const watchers = range(1_001).map(createWatcher);
  expect([1, 0].map((i) => createWatcher(i) === watchers[i])).toEqual([true, false]);
});

test("evicts the oldest send stall when there are more than 10,000, and does not warn about each one", () => {
  const warnings: string[] = [];
  const monitor = createStallMonitor({ warn: (_, message) => warnings.push(message) });
  const stalls = new SendStalls({ stalls: monitor, tokenOutage: () => undefined } as Cluster, new Map());
  for (const name of range(10_001).map((i) => `/default/t${i}`)) {
    stalls.onWaiting({ name, topic: name }, 21_000, undefined);
  }
  const reported = monitor.stalls();
  monitor.close();
  expect([reported.length, reported[0]?.topic, warnings.length]).toEqual([10_000, "/default/t1", 1]);
});

test("does not take the owner of an evicted topic for a new one", () => {
  const changes = new OwnerChanges();
  for (const i of range(16_385)) {
    changes.record(`${topic}-${i}`, "http://a:1", 0);
    changes.record(`${topic}-${i}`, "http://b:1", 0);
  }
  const isAgeKnown = (i: number) => Number.isFinite(changes.maxTenureMs(`${topic}-${i}`, "http://b:1"));
  expect([isAgeKnown(0), isAgeKnown(16_384)]).toEqual([false, true]);
});
