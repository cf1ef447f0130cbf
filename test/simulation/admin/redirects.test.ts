import { expect } from "vitest";
import type { BrokerOptions, Rpc } from "../../../src/entries/testing.ts";
import { denied, failure, ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const withoutManageTopic = [
  "ListNamespaceTopics",
  "DescribeTopic",
  "ExplainConsumerStall",
  "GetTopicTimeRange",
] as const;

/** Stores three messages on broker 2. The admin client is connected to broker 0, and may not list the brokers. */
async function start(sim: Simulation, deniedRpcs: readonly Rpc[] = [], options: BrokerOptions = {}) {
  const fixture = await setUp(sim, { brokers: 3, faults: ["log-query-opens-stale-log"], ...options });
  const { cluster, danube } = fixture;
  await cluster.createTopic(topic);
  await cluster.moveTopic(topic, 2);
  const producer = await danube.createProducer({ topic, subscriptions: [{ name: "billing" }] });
  await Promise.all(["a", "b", "c"].map((text) => producer.send(text)));
  await producer.close();
  for (const rpc of ["ListBrokers", "ListBrokerTopics", ...deniedRpcs] as const) {
    cluster.fault({ rpc, ...denied });
  }
  return fixture;
}

scenario.each([
  ["the namespace", []],
  ["the namespace, without Lookup", ["TopicLookup", "TopicPartitions"]],
  ["the topic", ["ListNamespaceTopics"]],
] as const)("permissions on %s reach the owner", async (sim, _, deniedRpcs) => {
  const { admin } = await start(sim, deniedRpcs);
  expect(await admin.topics.create(topic, { intent: "task_queue" })).toBe(false);
  expect(await admin.topics.describe(topic)).toMatchObject({ dispatch: "reliable", partitions: [{ broker: "2" }] });
  expect(await admin.topics.peek(topic)).toHaveLength(3);
  expect(await admin.subscriptions.exists(topic, "billing")).toBe(true);
  expect(await admin.subscriptions.seek(topic, "billing", 1)).toEqual([{ topic, offset: 1 }]);
  expect(await admin.subscriptions.backlog(topic)).toMatchObject([{ backlog: 2 }]);
  expect(await admin.subscriptions.unsubscribe(topic, "billing")).toBe(true);
  await admin.topics.unload(topic);
  await sim.sleep(1_000);
  expect(await admin.topics.delete(topic)).toBe(true);
  expect(await admin.topics.delete(topic)).toBe(false);
  await expect(admin.topics.describe(topic)).rejects.toMatchObject({ code: "TOPIC_NOT_FOUND" });
});

scenario.each([1, 3])("a permission on only a base name describes no topic, on %i brokers", async (sim, brokers) => {
  const { cluster, admin } = await setUp(sim, { brokers });
  await cluster.createTopic(topic, { partitions: 2 });
  await cluster.createTopic("/default/live", { dispatch: "non-reliable" });
  cluster.fault({ rpc: "ListNamespaceTopics", ...denied });
  await expect(admin.topics.describe(topic)).rejects.toMatchObject({ code: "PERMISSION_DENIED" });
  expect(await admin.topics.describe("/default/live")).toMatchObject({ dispatch: "non-reliable" });
});

scenario.each([
  ["with", []],
  ["without", ["TopicLookup", "TopicPartitions"]],
] as const)("ReadPayload is enough to peek, %s Lookup", async (sim, _, deniedRpcs) => {
  const { admin } = await start(sim, [...withoutManageTopic, ...deniedRpcs]);
  expect((await admin.topics.peek(topic)).map(({ text }) => text())).toEqual(["a", "b", "c"]);
  await expect(admin.topics.peek("/default/missing")).rejects.toMatchObject({ code: "TOPIC_NOT_FOUND" });
});

scenario.each([
  ["every permission", []],
  ["no Lookup", ["TopicLookup"]],
  ["no ManageTopic", withoutManageTopic],
] as const)("with %s, no log is read while the topic has no owner", async (sim, _, deniedRpcs) => {
  const { cluster, admin } = await start(sim, deniedRpcs);
  await admin.brokers.unload("0");
  await admin.brokers.unload("1");
  await cluster.unloadTopic(topic);
  await expect(admin.topics.peek(topic)).rejects.toMatchObject({ code: "UNAVAILABLE", retryable: true });
  expect(cluster.calls("PeekMessages")).toBe(0);
});

scenario.each([
  ["every permission", []],
  ["no ManageTopic", withoutManageTopic],
] as const)("with %s, a read waits until the new owner has loaded the topic", async (sim, _, deniedRpcs) => {
  const { cluster, admin } = await start(sim, deniedRpcs, { loadMs: 1_000 });
  const moved = cluster.moveTopic(topic, 1);
  await sim.sleep(200);
  expect(await admin.topics.peek(topic)).toHaveLength(3);
  await moved;
  expect(ownerOf(cluster, topic)).toBe(1);
});

scenario("a cycle of redirects ends with a retryable error", async (sim) => {
  const { cluster, app } = await start(sim);
  const admin = app.connectAdmin({ mapBrokerUrl: () => cluster.adminUrl });
  // The producer checks the subscription's cursor after its first sends.
  await sim.sleep(1_000);
  const callsBefore = cluster.calls("ExplainConsumerStall");
  await expect(admin.topics.peek(topic)).rejects.toMatchObject({
    ...failure("UNAVAILABLE", /is served by broker 2/),
    retryable: true,
  });
  expect(cluster.calls("ExplainConsumerStall") - callsBefore).toBe(4);
});

scenario("a subscription looks the owner up again after a redirect", async (sim) => {
  const { cluster, danube } = await start(sim);
  const consumer = await danube.subscribe({ topic, subscription: "billing" });
  const message = `topic ${topic} is served by broker 1: send the request to its admin endpoint http://127.0.0.1:1`;
  cluster.fault({ rpc: "ExplainConsumerStall", code: 9, message });
  expect((await consumer.explain()).partitions).toMatchObject([{ broker: { backlog: 3 } }]);
});

scenario("an admin client with one URL turns to the other brokers once that one is down", async (sim) => {
  const { cluster, app } = await setUp(sim, { brokers: 3 });
  const admin = app.connectAdmin({ url: cluster.urls[1] as string });
  const namespaces = await admin.namespaces.list();
  await cluster.kill(1);
  await expect(admin.namespaces.list()).rejects.toMatchObject({ code: "UNAVAILABLE" });
  expect(await admin.namespaces.list()).toEqual(namespaces);
});
