import { describe, expect } from "vitest";
import type { CacheStore, Danube, DanubeEvent } from "../../../src/entries/main.ts";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";

function memoryStore(): CacheStore {
  const values = new Map<string, string>();
  return { get: (key) => values.get(key), put: (key, value) => values.set(key, value) };
}

async function sendOnce(danube: Danube, partitions?: number): Promise<number | undefined> {
  const { send, close } = await danube.createProducer({ topic, partitions });
  return (await send("order").finally(close)).partition;
}

async function setUpPartitions(sim: Simulation, name = topic) {
  const fixture = await setUp(sim);
  await fixture.cluster.createTopic(name, { partitions: 2 });
  const grow = () => sim.spawn().connect().createProducer({ topic: name, partitions: 4, grow: true });
  const advice = () => fixture.app.warnings("TOPIC_GROWN").map(({ message }) => message);
  return { ...fixture, grow, advice };
}

/** Calls `send` at intervals for two minutes. */
async function keepSending(sim: Simulation, send: () => Promise<unknown>, intervalMs = 10_000): Promise<void> {
  for (let elapsedMs = intervalMs; elapsedMs < 120_000; elapsedMs += intervalMs) {
    await sim.sleep(intervalMs);
    await send();
  }
  await sim.sleep(100);
}

describe("rotation of keyless messages", () => {
  scenario.each([false, true])("continues across a client's producers (cached: %s)", async (sim, isCached) => {
    const { app } = await setUpPartitions(sim);
    const cache = isCached ? app.modules.cacheIn(memoryStore()) : undefined;
    for (const danube of [app.connect({ cache }), app.connect({ cache })]) {
      const partitions: unknown[] = [];
      for (let i = 0; i < 3; i++) {
        partitions.push(await sendOnce(danube));
        await (await danube.createProducer({ topic: "/default/clicks", partitions: 2 })).send("click");
      }
      expect(partitions.join()).toMatch(/^(0,1,0|1,0,1)$/);
    }
  });

  scenario("starts at a random partition in each process", async (sim) => {
    await setUpPartitions(sim);
    const used = new Set<unknown>();
    for (let i = 0; i < 12; i++) {
      used.add(await sendOnce(sim.spawn().connect()));
    }
    expect(used).toEqual(new Set([0, 1]));
  });
});

describe("a topic that has grown", () => {
  scenario.each([5_000, 44_000, 110_000])("is reported once by a producer that sends every %i ms", async (sim, ms) => {
    const { danube, cluster, grow, advice } = await setUpPartitions(sim);
    const { send } = await danube.createProducer({ topic });
    await send("order");
    await grow();
    await keepSending(sim, () => send("order"), ms);
    expect(advice()).toEqual([expect.stringMatching(/grown from 2 to 4 partitions.*recreate the producer or restart/)]);
    expect(cluster.messages(`${topic}-part-2`)).toEqual([]);
  });

  scenario("is reported after a check has failed", async (sim) => {
    const { app, danube, cluster, grow } = await setUpPartitions(sim);
    const { send } = await danube.createProducer({ topic });
    await grow();
    cluster.fault({ rpc: "TopicPartitions", code: 14, times: 2 });
    await keepSending(sim, () => send("order"));
    expect(app.warnings().map(({ code }) => code)).toEqual(["TOPIC_GROWN"]);
  });

  scenario.each([
    [{ partitions: 2 }, /recreate the producer with "partitions: 4" or without that option/],
    [{ route: () => 0 }, /the "route" of a running producer cannot select the new ones/],
  ])("gets advice that matches the options %o", async (sim, options, expected) => {
    const { danube, grow, advice } = await setUpPartitions(sim);
    const { send } = await danube.createProducer({ topic, ...options });
    await grow();
    await keepSending(sim, () => send("order"));
    expect(advice()).toEqual([expect.stringMatching(expected)]);
  });

  scenario.each(["one producer", "a producer per message"])("is reported from the cache by %s", async (sim, usage) => {
    const { app, grow, advice } = await setUpPartitions(sim);
    const cache = app.modules.cacheIn(memoryStore());
    await sendOnce(app.connect({ cache }), 2);
    await grow();
    const danube = app.connect({ cache });
    const { send } = await danube.createProducer({ topic, partitions: 2 });
    await keepSending(sim, () => (usage === "one producer" ? send("order") : sendOnce(danube, 2)));
    expect(advice()).toHaveLength(1);
  });

  scenario.each(["one producer", "a producer per request"])("is reported in a Worker by %s", async (sim, usage) => {
    const { app, cluster, grow } = await setUpPartitions(sim);
    let request = 0;
    const warnings: string[] = [];
    const onEvent = (event: DanubeEvent) => event.type === "warning" && warnings.push(event.code);
    const danube = app.modules.connectInWorker({ brokers: cluster.urls, onEvent }, () => request);
    const { send } = await danube.createProducer({ topic, partitions: 2 });
    await grow();
    await keepSending(sim, () => {
      request++;
      return usage === "one producer" ? send("order") : sendOnce(danube, 2);
    });
    expect(warnings).toEqual(["TOPIC_GROWN"]);
  });

  scenario.slow("asks to recreate a requester, and says nothing about replies", async (sim) => {
    const { cluster, danube, grow, advice } = await setUpPartitions(sim);
    const replyTopic = "/default/answers";
    await cluster.createTopic(replyTopic, { partitions: 2 });
    void (await danube.subscribe({ topic, subscription: "service" })).run(({ reply }) => reply("done"));
    const { request } = await danube.createRequester({ topic, replyTopic });
    await request("order");
    await grow();
    await sim.spawn().connect().createProducer({ topic: replyTopic, partitions: 3, grow: true });
    await keepSending(sim, () => request("order"));
    expect(advice()).toEqual([expect.stringMatching(/^\/default\/orders .*close and recreate the requester/)]);
  });

  scenario("asks to recreate the subscription that sends dead letters", async (sim) => {
    const deadLetter = "/default/failures";
    const { cluster, danube, grow, advice } = await setUpPartitions(sim, deadLetter);
    await cluster.createTopic(topic);
    const { run } = await danube.subscribe({ topic, subscription: "billing", deadLetter });
    void run(({ text }) => text() === "good" || Promise.reject(new Error("invalid")), { retries: 0 });
    const publish = async () => {
      await cluster.publish(topic, "bad");
      await cluster.publish(topic, "good");
    };
    await publish();
    await sim.sleep(5_000);
    await grow();
    await keepSending(sim, publish);
    expect(advice()).toEqual([expect.stringMatching(/dead letters .*close and recreate the subscription/)]);
  });
});

describe("checks for added partitions", () => {
  scenario("cost no call while idle, on a first send, or on a non-partitioned topic", async (sim) => {
    const { app, cluster } = await setUpPartitions(sim);
    const danube = app.connect({ cache: app.modules.cacheIn(memoryStore()) });
    const options = { topic, partitions: 2 };
    const [fresh, cached] = [await danube.createProducer(options), await danube.createProducer(options)];
    const plainProducer = await danube.createProducer({ topic: "/default/plain" });
    const calls = cluster.calls("TopicPartitions");
    await keepSending(sim, () => plainProducer.send("order"));
    await Promise.all([fresh.send("order"), cached.send("order")]);
    await sim.sleep(200_000);
    expect(cluster.calls("TopicPartitions")).toBe(calls);
    expect(app.handles().referenced).toBe(0);
  });

  scenario("cost one call per 45 s, delay no send, and raise no warning without a growth", async (sim) => {
    const { app, danube, cluster } = await setUpPartitions(sim);
    const { send } = await danube.createProducer({ topic });
    const calls = cluster.calls("TopicPartitions");
    cluster.fault({ rpc: "TopicPartitions", delayMs: 8_000, times: 10 });
    await keepSending(sim, () => send("order", { timeoutMs: 100 }), 5_000);
    expect(cluster.calls("TopicPartitions") - calls).toBe(2);
    expect(app.warnings()).toEqual([]);
  });
});
