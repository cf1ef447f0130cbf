import { describe, expect } from "vitest";
import { pairwise } from "../../support/tables.ts";
import { failoverMs, ownerOf, setUp, texts, warningsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const subscriptions = [{ name: "billing" }];

async function durationOf(sim: Simulation, operation: Promise<unknown>): Promise<number> {
  const startedAt = sim.now();
  await operation;
  return sim.now() - startedAt;
}

describe.each(["0.15", "0.23"] as const)("a first deploy on Danube %s", (generation) => {
  const starts = pairwise({ partitions: [undefined, 3], lateMs: [30, 200, 760], seed: [0, 1, 2] });

  scenario.slow.each(starts)("delivers every message: %j", async (sim, { partitions, lateMs, seed }) => {
    const faults = ["overlapping-creations-assign-twice", "early-producer-opens-second-log"] as const;
    const cluster = await sim.startCluster({ generation, brokers: 3, faults });
    const brokers = [...cluster.urls.slice(seed), ...cluster.urls.slice(0, seed)];
    const sent: string[] = [];
    const replicas = await Promise.all(
      [0, 0, lateMs].map(async (startMs, replica) => {
        await sim.sleep(startMs);
        const danube = sim.spawn().connect({ brokers });
        const { send } = await danube.createProducer({ topic, partitions, subscriptions });
        for (const text of [0, 1, 2].map((i) => `${replica}-${i}`)) {
          await send(text);
          sent.push(text);
        }
        return danube;
      }),
    );
    const received = new Set<string>();
    const billing = await sim.spawn().connect({ brokers }).subscribe({ topic, subscription: "billing" });
    await billing.run((message) => void received.add(message.text()), { forMs: 5_000 });
    expect(received).toEqual(new Set(sent));
    expect(cluster.topics().some(({ servedBy }) => servedBy.length > 1)).toBe(true);
    const codes = replicas.flatMap((danube) => danube.status().warnings.map(({ code }) => code));
    expect(new Set(codes)).toEqual(new Set(["AMBIGUOUS_OWNER"]));
  });
});

describe("the wait for a new topic", () => {
  scenario("also applies if another client creates it just before the producer's request arrives", async (sim) => {
    const { cluster, danube } = await setUp(sim, { brokers: 3 });
    await danube.createProducer({ topic: "/default/first" });
    cluster.fault({ rpc: "CreateProducer", delayMs: 1_000 });
    const duration = durationOf(sim, danube.createProducer({ topic, dispatch: "reliable" }));
    await sim.sleep(100);
    await cluster.createTopic(topic);
    await cluster.moveTopic(topic, 0);
    expect(await duration).toBeGreaterThanOrEqual(1_800);
  });

  scenario.each(["createProducer", "subscribe"])("does not count against the timeout of %s", async (sim, call) => {
    const { danube } = await setUp(sim, { generation: "0.19", brokers: 3, loadMs: 900 });
    const options = { topic, createTimeoutMs: 500 };
    const opening =
      call === "subscribe"
        ? danube.subscribe({ ...options, subscription: "billing", create: { dispatch: "reliable", partitions: 3 } })
        : danube.createProducer({ ...options, partitions: 3, subscriptions });
    const ms = await durationOf(sim, opening);
    expect(ms).toBeGreaterThanOrEqual(1_900);
    expect(ms).toBeLessThan(2_300);
    await sim.sleep(5_000);
    expect(warningsOf(danube)).toEqual([]);
  });

  scenario.slow("postpones the timeout only by its own duration", async (sim) => {
    const { cluster, danube } = await setUp(sim, { brokers: 3 });
    cluster.fault({ rpc: "Subscribe", delayMs: 60_000, times: 100 });
    const creating = danube.createProducer({ topic, partitions: 8, subscriptions, createTimeoutMs: 500 });
    expect(await durationOf(sim, expect(creating).rejects.toMatchObject({ code: "TIMEOUT" }))).toBeLessThan(1_800);
  });

  scenario("continues in the call after an abort", async (sim) => {
    const { app, danube } = await setUp(sim, { brokers: 3 });
    await expect(danube.createProducer({ topic, signal: app.timeoutSignal(600) })).rejects.toThrow("aborted");
    const ms = await durationOf(sim, danube.createProducer({ topic }));
    expect(ms).toBeGreaterThanOrEqual(450);
    expect(ms).toBeLessThan(700);
  });

  scenario.slow("overlaps for the topics that consumers create", async (sim) => {
    const { danube } = await setUp(sim, { brokers: 3 });
    const subscribe = (_: unknown, i: number) =>
      danube.subscribe({ topic: `/default/t${i}x`, subscription: "s", create: { dispatch: "reliable" } });
    expect(await durationOf(sim, Promise.all(Array.from({ length: 100 }, subscribe)))).toBeLessThan(2_500);
  });

  scenario.each([undefined, 3])("ends for a client's consumer first (partitions: %s)", async (sim, partitions) => {
    const { cluster, danube } = await setUp(sim, { brokers: 3 });
    cluster.fault({ rpc: "Subscribe", delayMs: 200, times: 3 });
    const create = { dispatch: "reliable", partitions } as const;
    const subscribing = danube.subscribe({ topic, subscription: "billing", create });
    await sim.sleep(700);
    await (await danube.createProducer({ topic, createTimeoutMs: 100 })).send("order");
    const received: string[] = [];
    await (await subscribing).run((message) => void received.push(message.text()), { forMs: 1_000 });
    expect(received).toEqual(["order"]);
  });

  scenario("is extended by at most a second, and only once, for a consumer that hangs", async (sim) => {
    const { cluster, danube } = await setUp(sim, { brokers: 3 });
    cluster.fault({ rpc: "Subscribe", delayMs: 4_000 });
    const subscribing = danube.subscribe({ topic, subscription: "billing", create: { dispatch: "reliable" } });
    expect(await durationOf(sim, danube.createProducer({ topic, dispatch: "reliable" }))).toBeLessThan(2_400);
    expect(await durationOf(sim, danube.createProducer({ topic }))).toBeLessThan(100);
    await subscribing;
  });

  scenario("does not apply to a standalone broker", async (sim) => {
    const { danube } = await setUp(sim);
    expect(await durationOf(sim, danube.createProducer({ topic, partitions: 3, subscriptions }))).toBeLessThan(300);
  });

  scenario("does not apply to an existing topic", async (sim) => {
    const { app, danube } = await setUp(sim, { brokers: 3 });
    await danube.createProducer({ topic, partitions: 3, subscriptions });
    const sending = app
      .connect()
      .createProducer({ topic, subscriptions })
      .then(({ send }) => send("order"));
    expect(await durationOf(sim, sending)).toBeLessThan(100);
  });

  scenario.slow("does not apply to a client that starts during a failover", async (sim) => {
    const { app, cluster } = await setUp(sim, { brokers: 3, failoverMs, loadMs: 400 });
    await cluster.createTopic(topic);
    await cluster.kill(ownerOf(cluster, topic));
    const creating = app.connect({ backoff: () => 50 }).createProducer({ topic });
    expect(await durationOf(sim, creating)).toBeLessThan(failoverMs + 700);
  });
});

describe.each(["0.15", "0.23"] as const)("a consumer that creates its topic on Danube %s", (generation) => {
  scenario.each([undefined, 3])("receives before the topic has settled (partitions: %s)", async (sim, partitions) => {
    const { app, danube } = await setUp(sim, { generation, brokers: 3 });
    const create = { dispatch: "non-reliable", partitions } as const;
    const subscribing = danube.subscribe({ topic, subscription: "display", create });
    await sim.sleep(400);
    await (await app.connect().createProducer({ topic })).send("price");
    expect(await texts(await subscribing, 1)).toEqual(["price"]);
    expect(app.warnings()).toEqual([]);
  });

  scenario("resolves at the first delivery from any partition", async (sim) => {
    const { cluster, danube } = await setUp(sim, { generation, brokers: 3 });
    const subscribing = danube.subscribe({
      topic,
      subscription: "display",
      create: { dispatch: "non-reliable", partitions: 3 },
    });
    await sim.sleep(600);
    await cluster.publish(`${topic}-part-1`, "price");
    expect(await durationOf(sim, subscribing)).toBeLessThan(50);
  });

  scenario.each([
    ["moves to", "non-reliable", [2, 2]],
    ["waits for", "reliable", [0, 2]],
  ])("%s the owner on which a %s topic settles", async (sim, _, dispatch, subscribeCalls) => {
    const cluster = await sim.startCluster({ generation, brokers: 3, faults: ["overlapping-creations-assign-twice"] });
    const apps = [sim.spawn(), sim.spawn()];
    const create = { dispatch };
    // The first seed becomes the second owner, and from then on claims the topic itself.
    const brokers = [...cluster.urls.slice(1), ...cluster.urls.slice(0, 1)];
    const consumers = await Promise.all(
      apps.map((app, i) => app.connect({ brokers }).subscribe({ topic, subscription: `s${i}`, create })),
    );
    await (await sim.spawn().connect({ brokers }).createProducer({ topic })).send("order");
    expect(await Promise.all(consumers.map((consumer) => texts(consumer, 1)))).toEqual([["order"], ["order"]]);
    expect([0, 1].map((broker) => cluster.calls("Subscribe", broker))).toEqual(subscribeCalls);
    const codes = apps.flatMap((app) => app.warnings().map(({ code }) => code));
    expect(new Set(codes)).toEqual(new Set(["AMBIGUOUS_OWNER"]));
  });
});

describe("a client's second producer", () => {
  scenario.each([
    { brokers: 1, lateMs: 0, exists: false },
    { brokers: 3, lateMs: 0, exists: false },
    { brokers: 3, lateMs: 700, exists: false },
    { brokers: 3, lateMs: 1_400, exists: false },
    { brokers: 3, lateMs: 700, exists: true },
  ])("waits for the subscriptions of the first: %j", async (sim, { brokers, lateMs, exists }) => {
    const { cluster, danube } = await setUp(sim, { brokers, generation: exists ? "0.23" : "0.15" });
    if (exists) {
      await cluster.createTopic(topic, { dispatch: "reliable" });
    }
    cluster.fault({ rpc: "Subscribe", delayMs: 1_500 });
    const first = danube.createProducer({ topic, subscriptions });
    await sim.sleep(lateMs);
    await (await danube.createProducer({ topic, dispatch: "reliable", createTimeoutMs: 500 })).send("order");
    await first;
    expect(await texts(await danube.subscribe({ topic, subscription: "billing" }), 1)).toEqual(["order"]);
    expect(warningsOf(danube)).toEqual([]);
  });

  scenario("does not deadlock with a first that lists other subscriptions", async (sim) => {
    const { danube } = await setUp(sim, { brokers: 3 });
    const creating = ["billing", "audit"].map((name) => danube.createProducer({ topic, subscriptions: [{ name }] }));
    expect(await durationOf(sim, Promise.all(creating))).toBeLessThan(1_500);
  });

  scenario("waits ten seconds at most for a first that hangs", async (sim) => {
    const { cluster, danube } = await setUp(sim, { brokers: 3 });
    cluster.fault({ rpc: "Subscribe", delayMs: 60_000, times: 100 });
    danube.createProducer({ topic, subscriptions }).catch(() => {});
    expect(await durationOf(sim, danube.createProducer({ topic, dispatch: "reliable" }))).toBeLessThan(10_300);
  });
});

describe("a topic whose partitions are still being created", () => {
  async function halfCreated(sim: Simulation) {
    const fixture = await setUp(sim, { brokers: 3, loadMs: 200 });
    void fixture.cluster.createTopic(`${topic}-part-0`);
    void sim.sleep(300).then(() => fixture.cluster.createTopic(`${topic}-part-1`));
    return fixture;
  }

  scenario.each([2, undefined])("is used in full by a producer with partitions: %s", async (sim, partitions) => {
    const { danube } = await halfCreated(sim);
    expect(await danube.createProducer({ topic, partitions, createTimeoutMs: 500 })).toMatchObject({ partitions: 2 });
  });

  scenario.each([{}, { partitions: [0, 1] }])("is read in full by a consumer with %j", async (sim, options) => {
    const { danube } = await halfCreated(sim);
    const billing = await danube.subscribe({ topic, subscription: "billing", ...options });
    expect(billing.status().partitions).toHaveLength(2);
  });
});

describe("the wait for a new key-shared subscription", () => {
  const options = { topic, subscriptions: [{ name: "workers", type: "key-shared" }], createTimeoutMs: 500 } as const;

  scenario("does not count against createTimeoutMs, and occurs once", async (sim) => {
    const { danube } = await setUp(sim);
    expect(await durationOf(sim, danube.createProducer(options))).toBeGreaterThanOrEqual(4_000);
    expect(await durationOf(sim, danube.createProducer(options))).toBeLessThan(100);
  });

  scenario.each([options, { topic }])("continues in the next producer: %j", async (sim, next) => {
    const { app, danube } = await setUp(sim);
    await expect(danube.createProducer({ ...options, signal: app.timeoutSignal(1_000) })).rejects.toThrow("aborted");
    const ms = await durationOf(sim, danube.createProducer(next));
    expect(ms).toBeGreaterThanOrEqual(3_000);
    expect(ms).toBeLessThan(3_300);
  });
});

scenario("configureTopic reaches the owner on which a new topic settles", async (sim) => {
  const cluster = await sim.startCluster({ brokers: 3, faults: ["overlapping-creations-assign-twice"] });
  // The first seed becomes the second owner.
  const brokers = [...cluster.urls.slice(1), ...cluster.urls.slice(0, 1)];
  const danube = sim.spawn().connect({ brokers });
  await danube.schemas.register("orders-value", { type: "string" });
  const other = sim.spawn().connect({ brokers });
  await other.ready();
  const creating = Promise.all([danube, other].map((client) => client.createProducer({ topic })));
  await sim.until(() => cluster.topics()[0]?.servedBy.length === 1);
  // The second owner loads the topic before the configuration is stored.
  cluster.fault({ rpc: "ConfigureTopicSchema", delayMs: 700 });
  await danube.schemas.configureTopic(topic, { subject: "orders-value", policy: "enforce" });
  const [producer] = await creating;
  await expect(producer?.send("without a schema")).rejects.toMatchObject({ code: "SCHEMA_REJECTED" });
});
