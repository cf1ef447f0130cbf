import { expect } from "vitest";
import { getTopicTimeRange } from "../../../gen/danube_admin/danube_admin_wire.ts";
import { ownerInvokerOf } from "../../../src/admin/owner-invoker.ts";
import type { Cluster } from "../../../src/cluster/cluster.ts";
import { createOptionalInvoker } from "../../../src/cluster/operations/optional-admin.ts";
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
  cluster.fault({ rpc: "TopicLookup", ...denied });
  const callsBefore = cluster.calls("ExplainConsumerStall");
  await expect(admin.topics.peek(topic)).rejects.toMatchObject({
    ...failure("UNAVAILABLE", /is served by broker 2/),
    retryable: true,
  });
  expect(cluster.calls("ExplainConsumerStall") - callsBefore).toBe(4);
});

scenario.each([1, 2])("a cycle of lookups among %i brokers ends with a retryable error", async (sim, count) => {
  const { cluster, app } = await start(sim);
  let hops = 0;
  const admin = app.connectAdmin({ mapBrokerUrl: () => cluster.urls[++hops % count] as string });
  await expect(admin.topics.peek(topic)).rejects.toMatchObject({
    ...failure("UNAVAILABLE", /is assigned to http:.*, which has not loaded it/),
    retryable: true,
  });
  expect(hops).toBeLessThan(40);
});

/** Returns a `mapBrokerUrl` that records its arguments, and maps every host to the loopback address. */
function recordAddresses(): { hosts: Set<string>; urls: Set<string>; mapBrokerUrl(url: string): string } {
  const [hosts, urls] = [new Set<string>(), new Set<string>()];
  function mapBrokerUrl(url: string): string {
    const { hostname, port } = new URL(url);
    hosts.add(hostname);
    urls.add(url);
    return `http://127.0.0.1:${port}`;
  }
  return { hosts, urls, mapBrokerUrl };
}

/** Stores a message on broker 2 of a cluster that advertises a host which only `mapBrokerUrl` makes reachable. */
async function startAdvertising(sim: Simulation, options: BrokerOptions = {}) {
  const cluster = await sim.startCluster({ brokers: 3, advertisedHost: "danube.example", ...options });
  await cluster.createTopic(topic);
  await cluster.moveTopic(topic, 2);
  await cluster.publish(topic, "a");
  const { hosts, mapBrokerUrl } = recordAddresses();
  return { cluster, hosts, admin: sim.spawn().connectAdmin({ mapBrokerUrl }) };
}

scenario.each([
  ["the advertised address", [], {}, "danube.example"],
  ["the advertised address, without ManageTopic", withoutManageTopic, {}, "danube.example"],
  ["the listen address, without Lookup", ["TopicLookup"], {}, "127.0.0.1"],
  ["the advertised host in place of a wildcard", ["TopicLookup"], { host: "0.0.0.0" }, "danube.example"],
] as const)("a read goes to %s", async (sim, _, deniedRpcs, options, host) => {
  const { cluster, admin, hosts } = await startAdvertising(sim, options);
  for (const rpc of deniedRpcs) {
    cluster.fault({ rpc, ...denied });
  }
  expect(await admin.topics.peek(topic)).toHaveLength(1);
  expect([...hosts]).toEqual([host]);
});

scenario.each([
  ["a lookup has found the owner", ["PeekMessages"]],
  ["a lookup has found no owner", ["TopicLookup", "ExplainConsumerStall"]],
] as const)("a redirect after %s leads to another lookup", async (sim, _, rpcs) => {
  const { cluster, admin, hosts } = await startAdvertising(sim);
  const message = `topic ${topic} is served by broker 1: send the request to its admin endpoint http://127.0.0.1:1`;
  for (const rpc of rpcs) {
    cluster.fault({ rpc, code: rpc === "TopicLookup" ? 5 : 9, message, times: 1 });
  }
  expect(await admin.topics.peek(topic)).toHaveLength(1);
  expect([...hosts]).toEqual(["danube.example"]);
});

scenario("a permission on only a non-reliable topic describes it without calling its owner", async (sim) => {
  const { cluster, admin, hosts } = await startAdvertising(sim);
  await cluster.createTopic("/default/live", { dispatch: "non-reliable" });
  await cluster.moveTopic("/default/live", 2);
  cluster.fault({ rpc: "ListNamespaceTopics", ...denied });
  expect(await admin.topics.describe("/default/live")).toMatchObject({ dispatch: "non-reliable" });
  expect([...hosts]).toEqual([]);
});

scenario("calls stay on a proxy that balances them, and reach the owner", async (sim) => {
  const { cluster, app } = await start(sim, [], { proxy: true });
  const url = cluster.urls[0] as string;
  const { urls, mapBrokerUrl } = recordAddresses();
  const admin = app.connectAdmin({ url, mapBrokerUrl });
  for (let i = 0; i < 20; i++) {
    expect(await admin.topics.peek(topic)).toHaveLength(3);
  }
  expect(cluster.calls("PeekMessages", 0) + cluster.calls("PeekMessages", 1)).toBe(0);
  expect(await admin.subscriptions.seek(topic, "billing", 1)).toEqual([{ topic, offset: 1 }]);
  expect(await admin.subscriptions.unsubscribe(topic, "billing")).toBe(true);
  expect([...urls]).toEqual([url]);
});

scenario.each(["a listed broker", "the owner"])("a client whose URL is %s bypasses the proxy", async (sim, kind) => {
  const cluster = await sim.startCluster({ brokers: 3, connectUrl: "http://proxy.example:8080" });
  await cluster.createTopic(topic);
  await cluster.moveTopic(topic, 2);
  const app = sim.spawn();
  const all = (await app.connectAdmin().brokers.list()).map(({ url }) => url);
  if (kind === "the owner") {
    cluster.fault({ rpc: "ListBrokers", ...denied });
  }
  const { urls, mapBrokerUrl } = recordAddresses();
  const admin = app.connectAdmin({ url: kind === "the owner" ? all.join() : cluster.adminUrl, mapBrokerUrl });
  expect(await admin.topics.peek(topic)).toEqual([]);
  expect([...urls]).toEqual([all[2]]);
});

scenario("an optional call that starts at the owner stays on the proxy", async (sim) => {
  const { cluster, app } = await start(sim, [], { proxy: true });
  const url = cluster.urls[0] as string;
  const { urls, mapBrokerUrl } = recordAddresses();
  const brokerUrl = "http://broker-2.danube:6650";
  const target = { url, behindProxy: brokerUrl, advertised: url };
  const owner = { topic, target, brokerUrl, assigned: true, isAuthoritative: true };
  const route = { admin: ownerInvokerOf(app.connectAdmin({ url, mapBrokerUrl })), owner, timeoutMs: 1_000 };
  await createOptionalInvoker({} as Cluster, topic, route)(getTopicTimeRange, { name: topic });
  expect([...urls]).toEqual([url]);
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
