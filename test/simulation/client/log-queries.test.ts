import { describe, expect } from "vitest";
import { denied, setUp, texts, warningsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };
const subscriptions = [{ name: "billing" }];
const logCalls = ["ExplainConsumerStall", "GetTopicTimeRange", "PeekMessages", "SeekSubscription"] as const;
const silent = { delayMs: 600_000, times: 1_000 };
const failing = { code: 13, message: "wal cache gap", times: 1_000 };

const countLogCalls = (cluster: SimulatedCluster, broker: number) =>
  logCalls.reduce((sum, rpc) => sum + cluster.calls(rpc, broker), 0);

/** Starts a consumer of a topic on broker 1. */
async function consumed(sim: Simulation) {
  const fixture = await setUp(sim, { brokers: 3 });
  await fixture.cluster.createTopic(topic);
  await fixture.cluster.moveTopic(topic, 1);
  return { ...fixture, orders: await fixture.danube.subscribe(billing) };
}

describe("only the owner is queried about a log", () => {
  scenario("createProducer does not query its seed", async (sim) => {
    const { cluster } = await consumed(sim);
    await sim
      .spawn()
      .connect({ brokers: cluster.urls.slice(0, 1) })
      .createProducer({ topic, subscriptions });
    expect(countLogCalls(cluster, 0)).toBe(0);
  });

  scenario.each(["createProducer", "explain", "from"] as const)(
    "%s does not query a former owner",
    async (sim, use) => {
      const { cluster, danube, orders } = await consumed(sim);
      await cluster.moveTopic(topic, 2);
      const before = countLogCalls(cluster, 1);
      const uses = {
        createProducer: () => danube.createProducer({ topic, subscriptions }),
        explain: () => orders.explain(),
        from: () => danube.subscribe({ topic, subscription: "audit", from: "beginning" }),
      };
      await uses[use]();
      expect(countLogCalls(cluster, 1)).toBe(before);
      expect(countLogCalls(cluster, 2)).toBeGreaterThan(0);
    },
  );

  scenario("the admin client waits until the assigned broker has loaded the topic", async (sim) => {
    const { cluster, admin } = await consumed(sim);
    const heal = cluster.fault({ rpc: "TopicLookup", code: 5, message: "not found", times: 1_000 });
    await expect(admin.topics.peek(topic)).rejects.toMatchObject({ code: "UNAVAILABLE" });
    const peeking = admin.topics.peek(topic);
    await sim.sleep(1_000);
    expect(cluster.calls("PeekMessages")).toBe(0);
    heal();
    expect(await peeking).toEqual([]);
  });

  scenario("the admin client does not require the Lookup permission", async (sim) => {
    const { cluster, admin } = await consumed(sim);
    cluster.fault({ rpc: "TopicLookup", ...denied });
    expect(await admin.topics.peek(topic)).toEqual([]);
  });
});

describe.each([
  ["fails", failing],
  ["gets no response", silent],
])("an optional query that %s", (_, fault) => {
  scenario.each([
    ["GetTopicTimeRange", false],
    ["GetTopicTimeRange", true],
    ["ExplainConsumerStall", false],
  ])("does not fail createProducer (%s, grow: %s)", async (sim, rpc, grow) => {
    const { cluster, danube } = await setUp(sim);
    await cluster.createTopic(topic, { partitions: 3 });
    await (await danube.subscribe(billing)).close();
    cluster.fault({ rpc, ...fault });
    const { send } = await danube.createProducer({ topic, partitions: 3, grow, subscriptions, createTimeoutMs: 4_000 });
    await send("order");
    expect(warningsOf(danube)).toEqual([]);
  });

  scenario("does not prevent the creation of an unlisted subscription", async (sim) => {
    const { cluster, danube } = await setUp(sim);
    await cluster.createTopic(topic);
    cluster.fault({ rpc: "GetTopicTimeRange", ...fault });
    await (await danube.createProducer({ topic, subscriptions })).send("order");
    expect(await texts(await danube.subscribe(billing), 1)).toEqual(["order"]);
  });
});

scenario.each(["new", "existing"])("a silent admin port does not fail createProducer (%s topic)", async (sim, age) => {
  const { cluster, danube, admin } = await setUp(sim, { generation: "0.15" });
  const options = { topic, partitions: 2, subscriptions };
  if (age === "existing") {
    await sim.spawn().connect().createProducer(options);
  }
  cluster.fault({ rpc: "ListBrokers", ...silent });
  await (await danube.createProducer({ ...options, grow: true, admin, createTimeoutMs: 8_000 })).send("order");
  expect(new Set(warningsOf(danube))).toEqual(new Set(["ADMIN_FAILED"]));
  expect(await texts(await danube.subscribe(billing), 1)).toEqual(["order"]);
});

scenario.each([
  [200, 3_000],
  [800, 60_000],
])("an admin port with a round trip of %i ms still creates a subscription", async (sim, rttMs, createTimeoutMs) => {
  const { cluster, danube } = await setUp(sim, { generation: "0.15" });
  await cluster.createTopic(topic);
  const admin = sim.spawn({ rttMs }).connectAdmin();
  await (await danube.createProducer({ topic, subscriptions, admin, createTimeoutMs })).send("order");
  expect(warningsOf(danube)).toEqual([]);
  expect(await texts(await danube.subscribe(billing), 1)).toEqual(["order"]);
});

scenario("an admin port whose first response takes 5 s still creates a subscription", async (sim) => {
  const { cluster, danube, admin } = await setUp(sim, { generation: "0.15" });
  await cluster.createTopic(topic);
  cluster.fault({ rpc: "ListBrokers", delayMs: 5_000, times: 2 });
  await (await danube.createProducer({ topic, subscriptions, admin })).send("order");
  expect(warningsOf(danube)).toEqual([]);
  expect(await texts(await danube.subscribe(billing), 1)).toEqual(["order"]);
});
