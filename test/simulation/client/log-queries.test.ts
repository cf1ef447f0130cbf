import { describe, expect } from "vitest";
import { denied, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };
const subscriptions = [{ name: "billing" }];
const logCalls = ["ExplainConsumerStall", "GetTopicTimeRange", "PeekMessages", "SeekSubscription"] as const;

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

  scenario.each(["explain", "from"] as const)("%s does not query a former owner", async (sim, use) => {
    const { cluster, danube, orders } = await consumed(sim);
    await cluster.moveTopic(topic, 2);
    const before = countLogCalls(cluster, 1);
    const uses = {
      explain: () => orders.explain(),
      from: () => danube.subscribe({ topic, subscription: "audit", from: new Date() }),
    };
    await uses[use]();
    expect(countLogCalls(cluster, 1)).toBe(before);
    expect(countLogCalls(cluster, 2)).toBeGreaterThan(0);
  });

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
