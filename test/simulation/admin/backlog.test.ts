import { expect } from "vitest";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { rejection } from "../../support/outcomes.ts";
import { type Fixture, ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const unknown = { backlog: undefined, estimate: undefined, published: undefined, delivered: undefined };

interface Context extends Fixture {
  publish(count: number, name?: string): Promise<void>;
  /** Handles a number of messages, and disconnects. */
  consume(count: number, subscription?: string): Promise<void>;
}

/** Creates a reliable topic with the subscription `billing`, by default on Danube 0.15 with metrics. */
async function start(sim: Simulation, options: BrokerOptions = {}, partitions?: number): Promise<Context> {
  const fixture = await setUp(sim, { generation: "0.15", metrics: true, ...options });
  const { cluster, danube } = fixture;
  await danube.createProducer({ topic, partitions, subscriptions: [{ name: "billing" }] });
  return {
    ...fixture,
    async publish(count, name = topic) {
      await Promise.all(Array.from({ length: count }, () => cluster.publish(name, "order")));
    },
    async consume(limit, subscription = "billing") {
      const consumer = await danube.subscribe({ topic, subscription });
      await consumer.run(() => {}, { limit });
      await consumer.close();
      await sim.sleep(100);
    },
  };
}

scenario.each([
  ["0.15", 1],
  ["0.15", 3],
  ["0.23", 3],
  ["0.23", 1],
] as const)("Danube %s with %i brokers: metrics give an exact backlog", async (sim, generation, brokers) => {
  const { admin, publish, consume } = await start(sim, { generation, brokers });
  await publish(20);
  await consume(20);
  await publish(30);
  expect(await admin.subscriptions.backlog(topic)).toEqual([
    { topic, subscription: "billing", backlog: 30, estimate: 30, published: 50, delivered: 20 },
  ]);
});

scenario("a subscription that has acknowledged nothing has only an estimate", async (sim) => {
  const { admin, publish } = await start(sim);
  await publish(30);
  expect(await admin.subscriptions.backlog(topic)).toMatchObject([{ backlog: undefined, estimate: 30 }]);
});

scenario("reads each partition from its owner, and ignores the values of a former one", async (sim) => {
  const { cluster, admin, publish, consume } = await start(sim, { brokers: 2 }, 2);
  const [first, second] = [`${topic}-part-0`, `${topic}-part-1`];
  await publish(40, first);
  await publish(40, second);
  await consume(80);
  const owners = [ownerOf(cluster, first), ownerOf(cluster, second)] as const;
  expect(owners[0]).not.toBe(owners[1]);
  await cluster.moveTopic(first, owners[1]);
  await cluster.moveTopic(second, owners[0]);
  await sim.sleep(1_000);
  await publish(15, first);
  await publish(20, second);
  await consume(35);
  await publish(3, first);
  await publish(7, second);
  const expected = [
    { topic: first, backlog: 3, published: 18, delivered: 15 },
    { topic: second, backlog: 7, published: 27, delivered: 20 },
  ];
  expect(await admin.subscriptions.backlog(topic)).toMatchObject(expected);
  expect(await admin.subscriptions.backlog(topic, { metrics: cluster.metricsUrls })).toMatchObject(expected);
  expect(await admin.subscriptions.backlog(second)).toMatchObject(expected.slice(1));
});

scenario("a backlog that has moved is unknown until a consumer connects", async (sim) => {
  const { cluster, admin, publish } = await start(sim, { brokers: 2 });
  await publish(30);
  await cluster.moveTopic(topic, 1 - ownerOf(cluster, topic));
  await sim.sleep(1_000);
  await publish(1);
  expect(await admin.subscriptions.backlog(topic)).toMatchObject([{ ...unknown, published: 1, delivered: 0 }]);
});

scenario("a topic without an owner has no figures", async (sim) => {
  const { cluster, admin, publish } = await start(sim, { brokers: 2 });
  await publish(30);
  await admin.brokers.unload(String(1 - ownerOf(cluster, topic)));
  await cluster.unloadTopic(topic);
  expect(await admin.subscriptions.backlog(topic)).toEqual([{ topic, subscription: "billing", ...unknown }]);
});

scenario("omits deleted subscriptions, and completes names with a slash", async (sim) => {
  const { admin, danube } = await start(sim);
  const names = ["gone", "shop", "shop/gone", "shop/mail", "team/audit"];
  await danube.createProducer({ topic, subscriptions: names.map((name) => ({ name })) });
  await admin.subscriptions.unsubscribe(topic, "gone");
  await admin.subscriptions.unsubscribe(topic, "shop/gone");
  const backlogs = await admin.subscriptions.backlog(topic);
  expect(backlogs.map(({ subscription }) => subscription)).toEqual(["billing", "shop", "shop/mail", "team/audit"]);
});

scenario.each(["0.15", "0.23"] as const)("Danube %s: a non-reliable topic has only counts", async (sim, generation) => {
  const { admin, danube } = await setUp(sim, { generation, metrics: true });
  const { send } = await danube.createProducer({ topic });
  await send("unheard");
  await danube.subscribe({ topic, subscription: "live/a" });
  await send("heard");
  await danube.subscribe({ topic, subscription: "plain" });
  expect(await admin.subscriptions.backlog(topic)).toMatchObject([
    { ...unknown, subscription: "live/a", published: 2, delivered: 1 },
    { ...unknown, subscription: "plain", published: 2, delivered: 0 },
  ]);
});

scenario.each([1, 3])("without metrics, %i brokers give the exact backlog", async (sim, brokers) => {
  const { admin, publish, consume } = await start(sim, { generation: "0.23", brokers, metrics: false });
  await publish(30);
  expect(await admin.subscriptions.backlog(topic)).toMatchObject([{ ...unknown, backlog: 30, estimate: 30 }]);
  await consume(30);
  expect(await admin.subscriptions.backlog(topic)).toMatchObject([{ ...unknown, backlog: 0, estimate: 0 }]);
});

scenario("a partition that lacks the subscription has no estimate", async (sim) => {
  const { admin, publish } = await start(sim, { generation: "0.23", metrics: false }, 2);
  await admin.subscriptions.unsubscribe(`${topic}-part-0`, "billing");
  await publish(5, `${topic}-part-1`);
  expect(await admin.subscriptions.backlog(topic)).toMatchObject([unknown, { estimate: 5 }]);
});

scenario("a listed name without a policy or a cursor has only an estimate", async (sim) => {
  const { admin, danube, publish } = await start(sim, { generation: "0.23", metrics: false });
  await publish(100);
  await admin.subscriptions.seek(topic, "late", 96);
  await danube.createProducer({ topic, subscriptions: [{ name: "team/new" }] });
  expect(await admin.subscriptions.backlog(topic)).toMatchObject([
    { subscription: "billing", backlog: 100 },
    { subscription: "late", backlog: 4 },
    { subscription: "team", backlog: undefined, estimate: 100 },
  ]);
});

scenario("on a newer broker, either source is enough, unless the metrics were asked for", async (sim) => {
  const { cluster, app, admin, publish } = await start(sim, { generation: "0.23" });
  await publish(30);
  const metrics = "http://127.0.0.1:9/metrics";
  const cutOff = app.connectAdmin({ mapBrokerUrl: (url) => (url.endsWith("/metrics") ? metrics : url) });
  expect(await cutOff.subscriptions.backlog(topic)).toMatchObject([{ backlog: 30, published: undefined }]);
  expect(await rejection(admin.subscriptions.backlog(topic, { metrics }))).toMatchObject({ code: "UNAVAILABLE" });

  // The first call detects the version.
  const denyCursors = () => {
    cluster.fault({ rpc: "ExplainConsumerStall", delayMs: 0 });
    cluster.fault({ rpc: "ExplainConsumerStall", code: 7, message: "no binding grants ManageTopic" });
  };
  denyCursors();
  expect(await admin.subscriptions.backlog(topic)).toMatchObject([{ estimate: 30, published: 30 }]);
  denyCursors();
  expect(await rejection(cutOff.subscriptions.backlog(topic))).toMatchObject({ code: "PERMISSION_DENIED" });
});

scenario.each([1, 3])("%i old brokers without metrics: the error names the flag", async (sim, brokers) => {
  const { admin } = await start(sim, { brokers, metrics: false });
  const message = expect.stringContaining("--prom-exporter");
  expect(await rejection(admin.subscriptions.backlog(topic))).toMatchObject({ code: "UNSUPPORTED", message });
});

scenario("of the given metrics URLs, only the owner's must be reachable", async (sim) => {
  const { cluster, admin, publish } = await start(sim, { brokers: 2 });
  await publish(30);
  const urlOf = (broker: number) => String(cluster.metricsUrls[broker]);
  const backlogAt = (url: string) =>
    admin.subscriptions.backlog(topic, { metrics: ["http://127.0.0.1:9/metrics", url] });
  const owner = ownerOf(cluster, topic);
  expect(await backlogAt(urlOf(owner))).toMatchObject([{ estimate: 30, published: 30 }]);
  expect(await rejection(backlogAt(urlOf(1 - owner)))).toMatchObject({ code: "UNAVAILABLE" });
});

scenario("rejects bad arguments and a missing topic", async (sim) => {
  const { admin } = await start(sim);
  const { backlog } = admin.subscriptions;
  await expect(backlog(topic, { metrics: [] })).rejects.toThrow('"metrics" must be a URL');
  await expect(backlog(topic, { url: "" } as object)).rejects.toThrow('"url"');
  expect(await rejection(backlog("/default/missing"))).toMatchObject({ code: "TOPIC_NOT_FOUND" });
});

scenario("a page that hangs fails the call after timeoutMs", async (sim) => {
  const { app } = await start(sim, { metrics: { port: 9_040 } });
  const admin = app.connectAdmin({ timeoutMs: 2_000 });
  app.link.hang("http://127.0.0.1:9040");
  const startedAt = sim.now();
  const message = expect.stringContaining("http://127.0.0.1:9040/metrics");
  expect(await rejection(admin.subscriptions.backlog(topic))).toMatchObject({ code: "UNAVAILABLE", message });
  expect(sim.now() - startedAt).toBeLessThan(2_100);
});

scenario.each(["0.15", "0.23"] as const)(
  "Danube %s: close() ends a call between its readings",
  async (sim, generation) => {
    const { cluster } = await start(sim, { generation });
    const app = sim.spawn();
    const admin = app.connectAdmin({ url: cluster.adminUrl });
    const result = rejection(admin.subscriptions.backlog(topic));
    await sim.sleep(700);
    await admin.close();
    const closedAt = sim.now();
    expect(await result).toMatchObject({ code: "CLOSED" });
    expect(sim.now()).toBe(closedAt);
  },
);
