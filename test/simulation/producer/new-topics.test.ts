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

describe("a first deploy", () => {
  const starts = pairwise({ partitions: [undefined, 3], lateMs: [30, 200, 760], seed: [0, 1, 2] });

  scenario.slow.each(starts)("delivers every message: %j", async (sim, { partitions, lateMs, seed }) => {
    const cluster = await sim.startCluster({ brokers: 3, faults: "0.23" });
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
    expect(replicas.flatMap(warningsOf)).toEqual([]);
  });
});

describe("a new topic", () => {
  scenario.each([
    { brokers: 1, limitMs: 100 },
    { brokers: 3, limitMs: 600 },
  ])("gets its first message as soon as it is loaded: %j", async (sim, { brokers, limitMs }) => {
    const { app, danube } = await setUp(sim, { brokers, loadMs: 300 });
    const keyShared = [{ name: "billing", type: "key-shared" }] as const;
    const sending = danube
      .createProducer({ topic, partitions: 3, subscriptions: keyShared })
      .then(({ send }) => send("a"));
    expect(await durationOf(sim, sending)).toBeLessThan(limitMs);
    expect(app.events.filter(({ type }) => type === "retrying" || type === "warning")).toEqual([]);
  });

  scenario("is created once by concurrent producers of a client", async (sim) => {
    const { cluster, danube } = await setUp(sim, { brokers: 3, loadMs: 300 });
    const creating = Promise.all(Array.from({ length: 10 }, () => danube.createProducer({ topic })));
    await sim.sleep(200);
    expect(cluster.calls("CreateProducer")).toBe(1);
    await creating;
  });

  scenario("is not requested from a second seed while the first is slow", async (sim) => {
    const { cluster, danube } = await setUp(sim, { brokers: 3 });
    cluster.fault({ rpc: "CreateProducer", delayMs: 3_000 });
    const creating = danube.createProducer({ topic });
    await sim.sleep(2_900);
    expect(cluster.calls("CreateProducer")).toBe(1);
    await creating;
  });

  scenario.slow("does not delay the other topics that consumers create", async (sim) => {
    const { danube } = await setUp(sim, { brokers: 3 });
    const subscribe = (_: unknown, i: number) =>
      danube.subscribe({ topic: `/default/t${i}x`, subscription: "s", create: { dispatch: "reliable" } });
    expect(await durationOf(sim, Promise.all(Array.from({ length: 100 }, subscribe)))).toBeLessThan(1_000);
  });

  scenario("keeps the layout of a client that creates it just before the producer's request arrives", async (sim) => {
    const { cluster, danube } = await setUp(sim, { brokers: 3 });
    cluster.fault({ rpc: "CreateProducer", delayMs: 1_000 });
    const creating = danube.createProducer({ topic });
    await sim.sleep(100);
    await cluster.createTopic(topic, { partitions: 2 });
    expect(await creating).toMatchObject({ partitions: 2, dispatch: "reliable" });
  });

  scenario.slow("does not delay a client that starts during a failover", async (sim) => {
    const { app, cluster } = await setUp(sim, { brokers: 3, failoverMs, loadMs: 400 });
    await cluster.createTopic(topic);
    await cluster.kill(ownerOf(cluster, topic));
    const creating = app.connect({ backoff: () => 50 }).createProducer({ topic });
    expect(await durationOf(sim, creating)).toBeLessThan(failoverMs + 700);
  });
});

describe("the producer of a new topic", () => {
  scenario.each(pairwise({ brokers: [1, 3], partitions: [undefined, 3] }))(
    "waits for its client's consumer: %j",
    async (sim, { brokers, partitions }) => {
      const { cluster, danube } = await setUp(sim, { brokers });
      cluster.fault({ rpc: "Subscribe", delayMs: 200, times: 3 });
      const subscribing = danube.subscribe({ topic, subscription: "display" });
      await (await danube.createProducer({ topic, partitions })).send("price");
      expect(await texts(await subscribing, 1)).toEqual(["price"]);
    },
  );

  scenario("waits at most a second for a consumer that hangs", async (sim) => {
    const { cluster, danube } = await setUp(sim);
    cluster.fault({ rpc: "Subscribe", delayMs: 4_000 });
    const subscribing = danube.subscribe({ topic, subscription: "billing", create: { dispatch: "reliable" } });
    expect(await durationOf(sim, danube.createProducer({ topic, dispatch: "reliable" }))).toBeLessThan(1_200);
    await subscribing;
  });

  scenario("does not wait for a consumer of an existing topic", async (sim) => {
    const { cluster, danube } = await setUp(sim);
    await cluster.createTopic(topic);
    cluster.fault({ rpc: "Subscribe", delayMs: 4_000 });
    const subscribing = danube.subscribe({ topic, subscription: "billing" });
    expect(await durationOf(sim, danube.createProducer({ topic }))).toBeLessThan(100);
    await subscribing;
  });

  scenario.each(pairwise({ brokers: [1, 3], creator: ["createProducer", "subscribe"], isSameClient: [true, false] }))(
    "loses nothing while the listed subscriptions are still being created: %j",
    async (sim, { brokers, creator, isSameClient }) => {
      const { cluster, danube } = await setUp(sim, { brokers });
      cluster.fault({ rpc: "Subscribe", delayMs: 3_000 });
      const first =
        creator === "subscribe"
          ? danube.subscribe({ topic, subscription: "audit", create: { dispatch: "reliable", subscriptions } })
          : danube.createProducer({ topic, subscriptions });
      await sim.sleep(500);
      const client = isSameClient ? danube : sim.spawn().connect();
      await (await client.createProducer({ topic })).send("order");
      await first;
      expect(await texts(await danube.subscribe({ topic, subscription: "billing" }), 1)).toEqual(["order"]);
      expect(warningsOf(client)).toEqual([]);
    },
  );

  scenario("does not deadlock with another that lists other subscriptions", async (sim) => {
    const { danube } = await setUp(sim, { brokers: 3 });
    const creating = ["billing", "audit"].map((name) => danube.createProducer({ topic, subscriptions: [{ name }] }));
    expect(await durationOf(sim, Promise.all(creating))).toBeLessThan(500);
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
    expect(await danube.createProducer({ topic, partitions })).toMatchObject({ partitions: 2 });
  });

  scenario.each([{}, { partitions: [0, 1] }])("is read in full by a consumer with %j", async (sim, options) => {
    const { danube } = await halfCreated(sim);
    const billing = await danube.subscribe({ topic, subscription: "billing", ...options });
    await sim.sleep(1_000);
    expect(billing.status().partitions).toHaveLength(2);
  });
});
