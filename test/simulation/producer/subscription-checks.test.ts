import { describe, expect } from "vitest";
import type { ProducerOptions } from "../../../src/entries/main.ts";
import type { BrokerFault } from "../../../src/entries/testing.ts";
import { denied, setUp, shortWaitMs, texts, warningsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// The `subscriptions` option must not fill the queue of a subscription that is blocked until the next publish.

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };
const subscriptions = [{ name: "billing" }];
/** More than a subscription can queue. */
const starts = 40;
const oldFaults: BrokerFault[] = ["new-subscription-waits-for-publish", "blocked-subscription-locks-topic"];

/** Starts a consumer at the end of a non-empty topic, which blocks its subscription on Danube 0.17 and earlier. */
async function blocked(sim: Simulation, generation: "0.15" | "0.17" | "0.23", partitions?: number) {
  const fixture = await setUp(sim, { generation, faults: generation === "0.15" ? oldFaults : generation, brokers: 3 });
  await fixture.cluster.createTopic(topic, { partitions });
  const { send } = await fixture.danube.createProducer({ topic });
  await Promise.all(["a", "b", "c", "d"].map((text) => send(text)));
  return { ...fixture, orders: await fixture.danube.subscribe(billing) };
}

/** Runs a script `starts` times, and returns the duration of the slowest run. */
async function runScripts(
  sim: Simulation,
  options: Partial<ProducerOptions>,
  { hasAdmin = false, sends = true } = {},
): Promise<number> {
  const app = sim.spawn();
  const admin = hasAdmin ? app.connectAdmin() : undefined;
  let longestMs = 0;
  for (let run = 0; run < starts; run++) {
    const startedAt = sim.now();
    const danube = app.connect();
    const { send } = await danube.createProducer({ topic, subscriptions, admin, route: () => 0, ...options });
    if (sends) {
      await send("order");
    }
    await danube.close();
    longestMs = Math.max(longestMs, sim.now() - startedAt);
  }
  expect(app.warnings()).toEqual([]);
  return longestMs;
}

scenario.slow.each([
  ["0.15", "without admin"],
  ["0.15", "with admin"],
  ["0.17", "with ManageTopic"],
  ["0.17", "without ManageTopic"],
  ["0.23", "with ManageTopic"],
])("an idle partition blocks neither producers nor consumers (Danube %s, %s)", async (sim, generation, access) => {
  const { cluster, danube, orders } = await blocked(sim, generation, 2);
  if (access === "without ManageTopic") {
    cluster.fault({ rpc: "ListSubscriptions", ...denied });
    cluster.fault({ rpc: "ExplainConsumerStall", ...denied });
  }
  const running = orders.run(() => {}, { limit: starts });
  expect(await runScripts(sim, {}, { hasAdmin: access === "with admin" })).toBeLessThan(500);
  await running;
  await orders.close();
  await danube.subscribe({ ...billing, createTimeoutMs: shortWaitMs });
});

scenario.slow.each([
  ["0.15", true],
  ["0.17", false],
])("starts that send nothing leave nothing queued (Danube %s, admin: %s)", async (sim, generation, hasAdmin) => {
  const { cluster } = await blocked(sim, generation);
  const before = cluster.calls("Nack");
  expect(await runScripts(sim, {}, { hasAdmin, sends: false })).toBeLessThan(500);
  // Only the Nack that checks the permission, which names no real subscription.
  expect(cluster.calls("Nack") - before).toBe(starts);
});

describe("a subscription whose queue is full", () => {
  scenario.slow("delays a producer by less than two seconds, and still receives its messages", async (sim) => {
    const { orders } = await blocked(sim, "0.15");
    expect(await runScripts(sim, {}, { sends: false })).toBeLessThan(2_000);
    await (await sim.spawn().connect().createProducer({ topic, subscriptions })).send("order");
    expect(await texts(orders, 1)).toEqual(["order"]);
  });

  scenario.slow("does not hide that another subscription is missing", async (sim) => {
    const { danube } = await blocked(sim, "0.15");
    await runScripts(sim, {}, { sends: false });
    const { send } = await danube.createProducer({ topic, subscriptions: [...subscriptions, { name: "mail" }] });
    await send("order");
    expect(await texts(await danube.subscribe({ topic, subscription: "mail" }), 1)).toEqual(["order"]);
  });
});

scenario("creates the subscriptions of a new topic even if Nack is slow", async (sim) => {
  const { cluster, danube } = await setUp(sim, { generation: "0.15" });
  cluster.fault({ rpc: "Nack", delayMs: 2_000, times: 10 });
  await (await danube.createProducer({ topic, subscriptions })).send("order");
  expect(await texts(await danube.subscribe(billing), 1)).toEqual(["order"]);
});

scenario.slow("loses no messages when producers create a partitioned topic concurrently", async (sim) => {
  const { danube } = await setUp(sim, { generation: "0.15", brokers: 3 });
  const apps = [1, 2, 5, 9].map((rttMs) => sim.spawn({ rttMs }));
  await Promise.all(
    apps.map(async (app) => {
      const producer = await app.connect().createProducer({ topic, subscriptions, partitions: 2 });
      await Promise.all([producer.send("a"), producer.send("b")]);
    }),
  );
  expect(apps.flatMap((app) => app.warnings())).toEqual([]);
  expect(await texts(await danube.subscribe(billing), 8)).toHaveLength(8);
});

scenario("sends the messages of a producer that closes before its partitions are checked", async (sim) => {
  const { orders } = await blocked(sim, "0.15", 2);
  const danube = sim.spawn().connect();
  const { send } = await danube.createProducer({ topic, subscriptions });
  await Promise.all([send("1"), send("2"), danube.close()]);
  expect((await texts(orders, 2)).sort()).toEqual(["1", "2"]);
});

scenario.slow("concurrent producers connect one consumer to create a missing subscription", async (sim) => {
  const { cluster, app, danube, admin } = await setUp(sim);
  await cluster.createTopic(topic);
  await Promise.all(Array.from({ length: 10 }, () => danube.createProducer({ topic, subscriptions })));
  expect(app.events.filter(({ type }) => type === "attached")).toHaveLength(1);
  expect(await admin.subscriptions.exists(topic, "billing")).toBe(true);
});

scenario("a producer creates the subscription itself if a concurrent producer fails to", async (sim) => {
  const { cluster, danube, admin } = await setUp(sim);
  await cluster.createTopic(topic);
  cluster.fault({ rpc: "Subscribe", ...denied, times: 1 });
  const results = await Promise.allSettled([0, 1].map(() => danube.createProducer({ topic, subscriptions })));
  expect(results.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
  expect(await admin.subscriptions.exists(topic, "billing")).toBe(true);
});

scenario("the query survives a new connection through a distant proxy, with a short timeout", async (sim) => {
  const { cluster, danube } = await setUp(sim, { generation: "0.23", proxy: true });
  await cluster.createTopic(topic, { partitions: 3 });
  await danube.subscribe(billing);
  const distant = sim.spawn({ rttMs: 300 }).connect();
  const { send } = await distant.createProducer({ topic, partitions: 3, subscriptions, createTimeoutMs: 2_000 });
  const nacksBefore = cluster.calls("Nack");
  await send("order");
  // A Nack before the first message is the fallback for a failed query, and cannot create a missing subscription.
  expect(cluster.calls("Nack")).toBe(nacksBefore);
  expect(warningsOf(distant)).toEqual([]);
});
