import { describe, expect } from "vitest";
import type { ProducerOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { pairwise } from "../../support/tables.ts";
import { ownerOf, replaceWithEmpty, setUp } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const subscriptions = [{ name: "billing" }];
const options = { topic, partitions: 3, subscriptions };
const six = ["a", "b", "c", "d", "e", "f"];

type Send = (text: string) => Promise<unknown>;

const partsOf = (cluster: SimulatedCluster) => cluster.topics().filter((state) => state.topic.startsWith(topic));
const codesOf = (app: Application) => app.warnings().map(({ code }) => code);

/** Returns what a subscription has retained for a consumer that starts now. */
async function retained(sim: Simulation, subscription = "billing"): Promise<string[]> {
  const received = new Set<string>();
  const consumer = await sim.spawn().connect().subscribe({ topic, subscription });
  await consumer.run((message) => void received.add(message.text()), { forMs: 2_000 });
  await consumer.close();
  return [...received].sort();
}

/** Starts a worker whose handler fails, and returns a function that has it dead-letter a message. */
async function startFailingWorker(app: Application, replica: number): Promise<Send> {
  const danube = app.connect();
  const source = { topic: `/default/jobs${replica}x`, subscription: "worker" };
  const jobs = await danube.subscribe({ ...source, create: { dispatch: "reliable" }, deadLetter: topic });
  void jobs.run(() => Promise.reject(new Error("invalid job")), { retries: 0 });
  const { send } = await danube.createProducer({ topic: source.topic });
  return async (text) => {
    const before = jobs.status().deadLettered;
    await send(text);
    for (let polls = 0; jobs.status().deadLettered === before && polls < 200; polls++) {
      await app.sleep(100);
    }
  };
}

const eager = (settings: ProducerOptions) => async (app: Application) =>
  (await app.connect().createProducer(settings)).send;

const producers = {
  plain: { partitions: undefined, subscription: "billing", start: eager({ topic, subscriptions }) },
  partitioned: { partitions: 3, subscription: "billing", start: eager(options) },
  lazy: {
    partitions: 3,
    subscription: "billing",
    start: async (app: Application) => app.modules.lazyProducer(app.connect(), options).send,
  },
  "dead-letter": { partitions: undefined, subscription: "dead-letters", start: startFailingWorker },
};

describe("a topic that goes missing", () => {
  const rows = pairwise({
    brokerOptions: [{ brokers: 1 }, { brokers: 3 }] as BrokerOptions[],
    event: ["deletion", "empty broker", "recreation"],
    kind: Object.keys(producers) as (keyof typeof producers)[],
    replicas: [1, 3],
  });

  scenario.slow.each(rows)("retains every acknowledged message: %j", async (sim, row) => {
    const { brokerOptions, event, kind, replicas } = row;
    const { partitions, subscription, start } = producers[kind];
    let { cluster, admin, danube } = await setUp(sim, brokerOptions);
    const apps = Array.from({ length: replicas }, () => sim.spawn());
    const senders: Send[] = [];
    for (const [replica, app] of apps.entries()) {
      senders.push(await start(app, replica));
      await senders[replica]?.("before");
    }
    await sim.sleep(3_000);
    if (event === "empty broker") {
      cluster = await replaceWithEmpty(sim, cluster, brokerOptions);
      // The workers recreate the topics of their jobs.
      await sim.sleep(15_000);
    } else {
      await admin.topics.delete(topic);
    }
    if (event === "recreation") {
      await danube.createProducer({ topic, partitions, subscriptions: [{ name: subscription }] });
    }

    const sent: string[] = [];
    await Promise.all(
      senders.map(async (send, replica) => {
        await sim.sleep(300 * replica);
        for (const text of six) {
          await send(`${replica}${text}`);
          sent.push(`${replica}${text}`);
          expect(partsOf(cluster)).toHaveLength(partitions ?? 1);
        }
      }),
    );

    expect(await retained(sim, subscription)).toEqual(sent.sort());
    for (const app of apps) {
      const warnings = app
        .warnings()
        .filter(({ code, message }) => code !== "DEAD_LETTERED" && message.includes(topic));
      expect(warnings.map(({ code }) => code)).toEqual(event === "recreation" ? [] : ["TOPIC_MISSING"]);
    }
  });
});

describe("a deleted topic", () => {
  async function deleteUnder(sim: Simulation, settings: ProducerOptions = options, brokerOptions?: BrokerOptions) {
    const fixture = await setUp(sim, { brokers: 3, ...brokerOptions });
    await fixture.cluster.createTopic(topic, { dispatch: "reliable", partitions: 3 });
    await retained(sim);
    const { send } = await fixture.danube.createProducer(settings);
    await send("before");
    await Promise.all([send("before"), send("before")]);
    await fixture.admin.topics.delete(topic);
    return { ...fixture, send };
  }

  scenario("gets the adopted partitions and dispatch back, with a warning", async (sim) => {
    const { app, cluster, send } = await deleteUnder(sim, { topic });
    await send("a");
    expect(partsOf(cluster).map(({ dispatch }) => dispatch)).toEqual(["reliable", "reliable", "reliable"]);
    expect(codesOf(app)).toEqual(["TOPIC_MISSING"]);
  });

  scenario.slow("is restored after a second, once for all partitions", async (sim) => {
    const { cluster, send } = await deleteUnder(sim);
    const before = cluster.calls("Subscribe");
    const sending = Promise.all(six.map((text) => send(text)));
    await sim.sleep(990);
    expect(partsOf(cluster)).toEqual([]);
    await sending;
    expect(cluster.calls("Subscribe") - before).toBe(3);
    expect(await retained(sim)).toEqual(six);
  });

  scenario.slow("is restored by sends whose timeouts are shorter than the setup", async (sim) => {
    const { app, send } = await deleteUnder(sim, { ...options, sendTimeoutMs: 300 });
    app.link.shape({ rttMs: 50 });
    await sim.eventually(() => send("a"), 6_000);
    expect(await retained(sim)).toEqual(["a"]);
  });

  scenario.slow("is restored while the client closes, and after the producer's signal has aborted", async (sim) => {
    const startup = new AbortController();
    const { danube, send } = await deleteUnder(sim, { ...options, signal: startup.signal });
    startup.abort();
    await Promise.all([send("a"), danube.close()]);
    expect(await retained(sim)).toEqual(["a"]);
  });

  scenario.slow.each([500, 1_100, 1_800])("is restored despite an outage after %i ms", async (sim, ms) => {
    const { app, send } = await deleteUnder(sim);
    const sending = send("a");
    await sim.sleep(ms);
    for (let i = 0; i < 300; i++) {
      app.link.reset();
      await sim.sleep(10);
    }
    await sending;
    expect(await retained(sim)).toEqual(["a"]);
  });

  scenario.slow("is restored again after a second deletion", async (sim) => {
    const { app, admin, send } = await deleteUnder(sim);
    await send("a");
    await admin.topics.delete(topic);
    await send("b");
    expect(await retained(sim)).toEqual(["b"]);
    expect(codesOf(app)).toEqual(["TOPIC_MISSING", "TOPIC_MISSING"]);
  });

  scenario.slow("gets its subscription if another client recreates it first", async (sim) => {
    const { cluster, send } = await deleteUnder(sim);
    const sending = send("a");
    await sim.sleep(500);
    await cluster.createTopic(topic, { dispatch: "reliable", partitions: 3 });
    await sending;
    expect(await retained(sim)).toEqual(["a"]);
  });

  scenario.slow("is completed if the producer's own registration has recreated a partition", async (sim) => {
    const { cluster, danube, admin } = await setUp(sim, { brokers: 3 });
    const { send } = await danube.createProducer({ ...options, route: () => 0 });
    await cluster.moveTopic(`${topic}-part-0`, (ownerOf(cluster, `${topic}-part-0`) + 1) % 3);
    cluster.fault({ rpc: "CreateProducer", delayMs: 3_000 });
    const sending = send("a");
    await sim.sleep(500);
    await admin.topics.delete(topic);
    await sending;
    expect(partsOf(cluster)).toHaveLength(3);
    expect(await retained(sim)).toEqual(["a"]);
  });

  scenario.slow("keeps what the client's other producers send while it is restored", async (sim) => {
    const { cluster, danube, admin } = await setUp(sim, { brokers: 3 });
    const [first, second] = [await danube.createProducer(options), await danube.createProducer({ topic })];
    await admin.topics.delete(topic);
    cluster.fault({ rpc: "Subscribe", delayMs: 300, times: 3 });
    await Promise.all([first.send("a"), sim.sleep(1_600).then(() => second.send("b"))]);
    expect(await retained(sim)).toEqual(["a", "b"]);
  });

  scenario.each([2, undefined])("keeps the partitions that it is recreated with: %s", async (sim, partitions) => {
    const { cluster, send } = await deleteUnder(sim, { ...options, grow: true });
    await sim.spawn().connect().createProducer({ topic, partitions, subscriptions });
    const sendThree = () =>
      Promise.all(
        ["a", "b", "c"].map((text) =>
          send(text).then(
            ({ partition }) => String(partition),
            ({ code }) => code,
          ),
        ),
      );
    const expected = partitions ? ["0", "1", "TOPIC_CONFLICT"] : Array(3).fill("TOPIC_CONFLICT");
    expect((await sendThree()).sort()).toEqual(expected);
    const startedAt = sim.now();
    expect((await sendThree()).sort()).toEqual(expected);
    expect(sim.now() - startedAt).toBeLessThan(100);
    expect(partsOf(cluster)).toHaveLength(partitions ?? 1);
  });

  scenario.each([
    [{ ...options, create: false }, {}],
    [options, { autoCreateTopics: false }],
  ])("stays deleted with %j and %j", async (sim, settings, brokerOptions) => {
    const { cluster, send } = await deleteUnder(sim, settings, brokerOptions);
    const startedAt = sim.now();
    for (const text of six) {
      await expect(send(text)).rejects.toMatchObject({ code: "TOPIC_NOT_FOUND" });
    }
    expect(sim.now() - startedAt).toBeLessThan(1_500);
    expect(partsOf(cluster)).toEqual([]);
    await cluster.createTopic(topic, { dispatch: "reliable", partitions: 3 });
    await retained(sim);
    await send("a");
    expect(await retained(sim)).toEqual(["a"]);
  });

  scenario.slow.each([options, { topic, partitions: 3 }])(
    "is restored from a cache entry: %j",
    async (sim, settings) => {
      const { app, cluster, admin } = await setUp(sim, { brokers: 3 });
      const store = new Map<string, string>();
      const cache = app.modules.cacheIn({ get: (key) => store.get(key), put: (key, value) => store.set(key, value) });
      await app.connect({ cache }).createProducer(settings);
      await admin.topics.delete(topic);
      expect(store.size).toBe(1);
      await (await app.connect({ cache }).createProducer(settings)).send("a");
      expect(partsOf(cluster)).toHaveLength(3);
      expect(await retained(sim)).toEqual(settings === options ? ["a"] : []);
    },
  );
});

describe("a producer without subscriptions", () => {
  const rows = pairwise({
    brokers: [3, 1],
    partitions: [undefined, 3],
    dispatch: ["reliable", "non-reliable"] as const,
    isCached: [false, true],
  });

  scenario.each(rows)("warns once for each deletion: %j", async (sim, { brokers, partitions, dispatch, isCached }) => {
    const { app, admin } = await setUp(sim, { brokers });
    const store = new Map<string, string>();
    const cache = app.modules.cacheIn({ get: (key) => store.get(key), put: (key, value) => store.set(key, value) });
    const create = () => app.connect(isCached ? { cache } : {}).createProducer({ topic, partitions, dispatch });
    await create();
    const { send } = await create();
    const message = expect.stringMatching(dispatch === "reliable" ? /without subscriptions/ : /; recreating it; /);
    for (const deletions of [0, 1, 2]) {
      await Promise.all(six.map((text) => send(text)));
      expect(app.warnings()).toMatchObject(Array(deletions).fill({ code: "TOPIC_MISSING", message }));
      await admin.topics.delete(topic);
    }
  });

  scenario("warns once if the recreation is retried", async (sim) => {
    const { app, cluster, danube, admin } = await setUp(sim);
    const { send } = await danube.createProducer({ topic });
    await admin.topics.delete(topic);
    cluster.fault({ rpc: "CreateProducer", code: 14, times: 2 });
    await send("a");
    expect(codesOf(app)).toEqual(["TOPIC_MISSING"]);
  });

  scenario("warns if the topic is deleted between its lookup and its registration", async (sim) => {
    const { app, cluster, danube, admin } = await setUp(sim, { brokers: 3 });
    await cluster.createTopic(topic);
    const { send } = await danube.createProducer({ topic });
    await cluster.moveTopic(topic, (ownerOf(cluster, topic) + 1) % 3);
    cluster.fault({ rpc: "CreateProducer", delayMs: 3_000, times: 1 });
    const sending = send("a");
    await sim.sleep(500);
    await admin.topics.delete(topic);
    await sending;
    expect(codesOf(app)).toEqual(["TOPIC_MISSING"]);
  });

  scenario("warns if the topic that another producer of its client has recreated is deleted again", async (sim) => {
    const { app, danube, admin } = await setUp(sim);
    const producers = [
      await danube.createProducer({ topic, name: "a" }),
      await danube.createProducer({ topic, name: "b" }),
    ];
    for (const { send } of producers) {
      await admin.topics.delete(topic);
      await send("a");
    }
    expect(codesOf(app)).toEqual(["TOPIC_MISSING", "TOPIC_MISSING"]);
  });

  scenario.each([3, 1])("does not warn of a new topic, a move or a restart on %i brokers", async (sim, brokers) => {
    const { app, cluster, danube } = await setUp(sim, { brokers });
    const { send } = await danube.createProducer({ topic });
    await send("a");
    if (brokers > 1) {
      await cluster.moveTopic(topic, (ownerOf(cluster, topic) + 1) % brokers);
      await send("b");
    }
    await cluster.restart(ownerOf(cluster, topic));
    await send("c");
    expect(codesOf(app)).toEqual([]);
  });

  scenario("does not warn if it may not recreate the topic", async (sim) => {
    const { app, cluster, danube, admin } = await setUp(sim);
    await cluster.createTopic(topic);
    const { send } = await danube.createProducer({ topic, create: false });
    await admin.topics.delete(topic);
    await expect(send("a")).rejects.toMatchObject({ code: "TOPIC_NOT_FOUND" });
    expect(codesOf(app)).toEqual([]);
  });
});

scenario.each([undefined, 3])("a restored topic has its intent (partitions: %s)", async (sim, partitions) => {
  const { cluster, danube, admin } = await setUp(sim, { brokers: 3, autoCreateTopics: false });
  const { send } = await danube.createProducer({ topic, partitions, create: { intent: "task_queue" } });
  await admin.topics.delete(topic);
  await send("a");
  expect(cluster.calls("CreateTopic")).toBe(2 * (partitions ?? 1));
});

scenario("a client that ends before it has restored a topic clears its cache entry", async (sim) => {
  const { app, cluster, admin } = await setUp(sim);
  const store = new Map<string, string>();
  const cache = app.modules.cacheIn({ get: (key) => store.get(key), put: (key, value) => store.set(key, value) });
  async function invoke(): Promise<void> {
    await using danube = app.connect({ cache, sendTimeoutMs: 500 });
    await (await danube.createProducer({ topic, partitions: 3 })).send("a");
  }
  await invoke();
  await admin.topics.delete(topic);
  await expect(invoke()).rejects.toMatchObject({ code: "TIMEOUT" });
  await invoke();
  expect(partsOf(cluster)).toHaveLength(3);
});

scenario("a producer that follows a move does not wait for another producer's new subscription", async (sim) => {
  const { cluster, danube } = await setUp(sim, { brokers: 3 });
  const { send } = await danube.createProducer({ topic, subscriptions });
  await sim.sleep(11_000);
  await cluster.moveTopic(topic, (ownerOf(cluster, topic) + 1) % 3);
  const adding = danube.createProducer({ topic, subscriptions: [{ name: "workers", type: "key-shared" }] });
  await sim.sleep(1_500);
  await expect(send("a", { timeoutMs: 300 })).resolves.toMatchObject({ topic });
  await adding;
});

scenario("a move that the consumer has followed causes no wait, setup or warning", async (sim) => {
  const { app, cluster, danube } = await setUp(sim, { brokers: 3 });
  const { send } = await danube.createProducer({ topic, subscriptions });
  await sim.spawn().connect().subscribe({ topic, subscription: "billing" });
  await cluster.moveTopic(topic, (ownerOf(cluster, topic) + 1) % 3);
  await sim.sleep(500);
  const subscribes = cluster.calls("Subscribe");
  const startedAt = sim.now();
  await send("a");
  expect(sim.now() - startedAt).toBeLessThan(200);
  expect(cluster.calls("Subscribe")).toBe(subscribes);
  expect(codesOf(app)).toEqual([]);
});

scenario.each(["eager", "lazy"])("the entries of `subscriptions` are copied (%s)", async (sim, kind) => {
  const { app, danube } = await setUp(sim);
  const entry = { name: "billing" };
  const settings = { topic, subscriptions: [entry] };
  const producer = kind === "lazy" ? app.modules.lazyProducer(danube, settings) : danube.createProducer(settings);
  entry.name = "audit";
  await (await producer).send("a");
  expect(await retained(sim)).toEqual(["a"]);
});
