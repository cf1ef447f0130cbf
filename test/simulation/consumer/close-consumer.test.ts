import { expect } from "vitest";
import { numberedTexts } from "../../support/collect.ts";
import { denied, ownerOf, setUp, texts } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";

// Replicas with the same name have the same consumer ID, so CloseConsumer ends the stream of whichever is active.

const topic = "/default/orders";
const billing = { topic, subscription: "billing", type: "exclusive" } as const;

const eventsOf = (app: Application, ...types: string[]) => app.events.filter(({ type }) => types.includes(type));

scenario.each([undefined, 3])("a successor may have another name (%s partitions)", async (sim, partitions) => {
  const { cluster, danube } = await setUp(sim);
  await cluster.createTopic(topic, { partitions });
  const old = await danube.subscribe({ ...billing, name: "pod-1" });
  await cluster.publish(topic, "handled");
  await texts(old, 1);
  await danube.close();
  await cluster.publish(topic, "next");
  const startedAt = sim.now();
  const next = await sim
    .spawn()
    .connect()
    .subscribe({ ...billing, name: "pod-2" });
  expect(await texts(next, 1)).toEqual(["next"]);
  expect(sim.now() - startedAt).toBeLessThan(100);
});

scenario("a successor with another name may start just before the close", async (sim) => {
  const { cluster, danube } = await setUp(sim);
  await cluster.createTopic(topic);
  await danube.subscribe({ ...billing, name: "pod-1" });
  const next = sim
    .spawn()
    .connect()
    .subscribe({ ...billing, name: "pod-2" });
  await sim.sleep(500);
  await danube.close();
  expect((await next).status().ready).toBe(true);
});

scenario.each([denied, { code: 12 }, { code: 14 }, { delayMs: 600_000 }])(
  "close() succeeds quietly if CloseConsumer fails: %j",
  async (sim, fault) => {
    const { cluster, app, danube } = await setUp(sim);
    await cluster.createTopic(topic);
    await danube.subscribe(billing);
    await sim.sleep(100);
    cluster.fault({ rpc: "CloseConsumer", ...fault });
    const startedAt = sim.now();
    await danube.close();
    expect(sim.now() - startedAt).toBeLessThan(600);
    expect(app.warnings()).toEqual([]);
  },
);

scenario.each([
  ["kill", 1_000],
  ["suspend", 15_000],
] as const)("close() does not wait for a broker that is known to be down (%s)", async (sim, fault, ms) => {
  const { cluster, danube } = await setUp(sim, { brokers: 2, failoverMs: 600_000 });
  await cluster.createTopic(topic);
  const orders = await danube.subscribe({ ...billing, type: "shared" });
  await cluster[fault](ownerOf(cluster, topic));
  await sim.sleep(ms);
  const startedAt = sim.now();
  await orders.close();
  expect(sim.now() - startedAt).toBeLessThan(50);
});

scenario.each([10, 500, 10_000])("a replica that was displaced %i ms ago leaves the other alone", async (sim, ms) => {
  const { cluster, danube } = await setUp(sim);
  await cluster.createTopic(topic);
  await danube.subscribe(billing);
  await sim.spawn().connect().subscribe(billing);
  await sim.sleep(ms);
  const calls = () => [cluster.calls("CloseConsumer"), cluster.calls("Subscribe")];
  const before = calls();
  await danube.close();
  await sim.sleep(5_000);
  expect(calls()).toEqual(before);
});

scenario.each([0, 10, 20, 30, 40, 50, 60, 70, 80])(
  "a new replica handles everything once if the old one closes %i ms after its start",
  async (sim, ms) => {
    const { cluster } = await setUp(sim);
    await cluster.createTopic(topic);
    const old = sim.spawn({ rttMs: 60 }).connect();
    await old.subscribe(billing);
    for (const text of numberedTexts(20)) {
      await cluster.publish(topic, text);
    }
    const app = sim.spawn({ rttMs: 10 });
    const subscribing = app.connect().subscribe(billing);
    const closed = sim.sleep(ms).then(() => old.close());
    const handled: string[] = [];
    await (await subscribing).run(({ text }) => app.sleep(50).then(() => handled.push(text())), { forMs: 5_000 });
    await closed;
    expect([handled, app.warnings(), eventsOf(app, "standby")]).toEqual([numberedTexts(20), [], []]);
  },
);

scenario("a subscription that closes does not disturb its successor in the same client", async (sim) => {
  const { cluster } = await setUp(sim);
  await cluster.createTopic(topic);
  const danube = sim.spawn({ rttMs: 20 }).connect();
  let orders = await danube.subscribe(billing);
  for (let ms = 0; ms <= 100; ms += 10) {
    const before = cluster.calls("Subscribe");
    [orders] = await Promise.all([danube.subscribe(billing), sim.sleep(ms).then(orders.close.bind(undefined, {}))]);
    await sim.sleep(3_000);
    expect([ms, cluster.calls("Subscribe") - before]).toEqual([ms, 1]);
  }
});

scenario.each([
  ["with", true],
  ["without", false],
])("a standby %s ManageTopic takes over from a closed consumer", async (sim, _, hasPermission) => {
  const { cluster, app, danube } = await setUp(sim);
  await cluster.createTopic(topic);
  if (!hasPermission) {
    cluster.fault({ rpc: "ExplainConsumerStall", ...denied });
  }
  const standby = await danube.subscribe(billing);
  void standby.run(() => {});
  const active = await sim.spawn().connect().subscribe(billing);
  await sim.sleep(30_000);
  await active.close();
  await cluster.publish(topic, "after");
  await sim.until(() => standby.status().handled === 1, 1_000);
  expect(app.warnings()).toEqual([]);
});

scenario.each([true, false])(
  "a standby yields to a closed consumer's successor (ManageTopic: %s)",
  async (sim, has) => {
    const { cluster, danube } = await setUp(sim);
    await cluster.createTopic(topic);
    if (!has) {
      cluster.fault({ rpc: "ExplainConsumerStall", ...denied });
    }
    const standby = await danube.subscribe(billing);
    const active = await sim.spawn().connect().subscribe(billing);
    await sim.sleep(30_000);
    await active.close();
    await sim.sleep(1_000);
    const successor = await sim.spawn().connect().subscribe(billing);
    await cluster.publish(topic, "after");
    await sim.sleep(30_000);
    expect([standby.status().received, standby.status().ready, successor.status().ready]).toEqual([0, false, true]);
  },
);

scenario("the messages that a short-lived replica has handled do not count as missed", async (sim) => {
  const { cluster, app, danube } = await setUp(sim);
  await cluster.createTopic(topic);
  const { run, status } = await danube.subscribe(billing);
  void run(() => {});
  const publish = () => Promise.all(numberedTexts(20).map((text) => cluster.publish(topic, text)));
  await publish();
  await sim.sleep(100);
  const visitor = await sim.spawn().connect().subscribe(billing);
  await publish();
  await texts(visitor, 20);
  await visitor.close();
  await publish();
  await sim.sleep(15_000);
  expect([status(), app.warnings()]).toMatchObject([{ handled: 40, missed: 0 }, []]);
});

scenario.each(["Subscribe", "ReceiveMessages"])("an abort during %s leaves no consumer behind", async (sim, rpc) => {
  const { cluster, danube } = await setUp(sim);
  await cluster.createTopic(topic);
  cluster.fault({ rpc, delayMs: 300 });
  const controller = new AbortController();
  const subscribing = danube.subscribe({ ...billing, signal: controller.signal }).catch((error) => error);
  await sim.until(() => cluster.calls(rpc) === 1);
  controller.abort();
  expect(await subscribing).toMatchObject({ code: "CANCELED" });
  await danube.close();
  await sim.sleep(500);
  const next = await sim
    .spawn()
    .connect()
    .subscribe({ ...billing, name: "other" });
  expect(next.status().ready).toBe(true);
});
