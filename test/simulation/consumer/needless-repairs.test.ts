import { expect } from "vitest";
import { setUp } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };
const repairsOf = ({ events }: Application) => events.filter(({ type }) => type === "subscription-repaired");

scenario("a pause with a redelivery delay causes no repair", async (sim) => {
  const { cluster, app, danube, admin } = await setUp(sim, { generation: "0.15" });
  await cluster.createTopic(topic);
  await admin.subscriptions.setFailurePolicy(topic, "billing", { baseRedeliveryDelayMs: 60_000 });
  const orders = await danube.subscribe({ ...billing, admin });
  const publish = (count: number) => Promise.all(Array.from({ length: count }, () => cluster.publish(topic, "order")));
  await publish(30);
  await sim.sleep(100);
  await orders.run(() => {
    orders.stop();
    return app.sleep(500);
  });
  void orders.run(() => {});
  await publish(15);
  await sim.sleep(15_000);
  expect([repairsOf(app), orders.status().handled]).toEqual([[], 45]);
});

scenario("a replica that reconnects to a blocked, idle subscription keeps another replica's job", async (sim) => {
  const { cluster, app, danube, admin } = await setUp(sim, { generation: "0.15", faults: "0.15.1" });
  await cluster.createTopic(topic);
  const departing = sim.spawn();
  const slow = await departing.connect().subscribe({ ...billing, admin: departing.connectAdmin() });
  void slow.run(({ text }) => text() === "job" && new Promise(() => {}), { concurrency: 2, order: "none" });
  await cluster.publish(topic, "job");
  const received: string[] = [];
  const replica = await danube.subscribe({ ...billing, admin });
  void replica.run(({ text }) => received.push(text()));
  const other = await departing.connect().subscribe(billing);
  void other.run(() => {});
  const publish = () => cluster.publish(topic, "order").then(() => sim.sleep(100));
  while (other.status().handled === 0) {
    await publish();
  }
  await other.close();
  await slow.close({ timeoutMs: 0 });
  // Each check of the blocked subscription stays in its queue.
  for (let i = 0; i < 30; i++) {
    await using script = departing.connect();
    await script.createProducer({ topic, subscriptions: [{ name: "billing" }] });
  }
  app.link.reset();
  await sim.sleep(11_000);
  await publish();
  await sim.until(() => replica.status().ready);
  await publish();
  await sim.eventually(() => expect(received).toContain("job"), 5_000);
  expect(repairsOf(app)).toEqual([]);
});

scenario.each([7, 16])("replicas with admin wait quietly for access (status %d)", async (sim, code) => {
  const { cluster, danube } = await setUp(sim, { generation: "0.15", faults: "0.15.1" });
  await danube.createProducer({ topic, subscriptions: [{ name: "billing" }] });
  const apps = [sim.spawn(), sim.spawn(), sim.spawn()];
  for (const app of apps) {
    void (await app.connect().subscribe({ ...billing, admin: app.connectAdmin() })).run(() => {});
  }
  async function publishSlowly(count: number) {
    for (let i = 0; i < count; i++) {
      await cluster.publish(topic, "order");
      await sim.sleep(3_000);
    }
  }
  await publishSlowly(7);
  const calls = ["ReceiveMessages", "Ack", "Nack", "ListSubscriptions"] as const;
  const cures = calls.map((rpc) => cluster.fault({ rpc, code, message: "access denied", times: 1e6 }));
  await publishSlowly(20);
  cures.forEach((cure) => void cure());
  await publishSlowly(3);
  await cluster.acknowledged(topic, "billing");
  expect(new Set(apps.flatMap((app) => app.warnings().map(({ code }) => code)))).toEqual(new Set(["RECEIVE_STALLED"]));
  expect(apps.flatMap(repairsOf)).toEqual([]);
});
