import { expect } from "vitest";
import { rotationFromZero } from "../../support/predictable-sends.ts";
import { ownerOf, setUp, texts } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster } from "../harness/simulation.ts";

// A topic is deleted or recreated during one particular step of its producer.

const topic = "/default/orders";
const first = `${topic}-part-0`;
const billing = { topic, subscription: "billing" };
const options = { topic, partitions: 3, subscriptions: [{ name: "billing" }] };

const moveFirst = (cluster: SimulatedCluster) => cluster.moveTopic(first, (ownerOf(cluster, first) + 1) % 3);

scenario.slow("an unconfirmed redirect does not recreate a partition before the deletion has ended", async (sim) => {
  const { cluster, danube, admin } = await setUp(sim, { brokers: 3, loadMs: 5_000 });
  const { send } = await danube.createProducer({ ...options, route: () => 0 });
  await sim.sleep(15_000);
  void moveFirst(cluster);
  await sim.sleep(100);
  // The lookup waits 2 s for the new owner to load the partition.
  const sending = send("a");
  await sim.sleep(1_500);
  await admin.topics.delete(topic);
  await sim.sleep(990);
  expect(cluster.topics()).toEqual([]);
  await sending;
  expect(await texts(await danube.subscribe(billing), 1)).toEqual(["a"]);
});

scenario("a send that joins a slow restoration causes no second warning", async (sim) => {
  const { cluster, app, danube, admin } = await setUp(sim);
  await sim.spawn().connect().createProducer(options);
  const { send } = await danube.createProducer({ ...options, route: rotationFromZero() });
  await sim.sleep(15_000);
  await admin.topics.delete(topic);
  cluster.fault({ rpc: "Subscribe", delayMs: 2_000, times: 3 });
  await Promise.all([send("a"), sim.sleep(2_000).then(() => send("b"))]);
  expect(app.warnings().map(({ code }) => code)).toEqual(["TOPIC_MISSING"]);
});

scenario.slow(
  "a partition that registers while another finds the topic missing waits for the subscription",
  async (sim) => {
    const { cluster, danube, admin } = await setUp(sim, { brokers: 3 });
    let partition = 0;
    const { send } = await danube.createProducer({ ...options, route: () => partition++ });
    await sim.sleep(15_000);
    const owner = (ownerOf(cluster, first) + 1) % 3;
    await moveFirst(cluster);
    cluster.fault({ rpc: "CreateProducer", delayMs: 1_800 });
    const registering = send("a");
    await sim.sleep(500);
    await admin.topics.delete(topic);
    const restoring = send("b");
    await sim.sleep(300);
    await cluster.createTopic(topic, { dispatch: "reliable", partitions: 3 });
    await cluster.moveTopic(first, owner);
    await Promise.all([registering, restoring]);
    const received: string[] = [];
    await (await danube.subscribe(billing)).run(({ text }) => received.push(text()), { forMs: 2_000 });
    expect(received.sort()).toEqual(["a", "b"]);
  },
);

scenario.slow("a producer with an intent completes the topic whose first partition it has recreated", async (sim) => {
  const { cluster, danube, admin } = await setUp(sim, { brokers: 3 });
  const { send } = await danube.createProducer({ ...options, create: { intent: "event_stream" }, route: () => 0 });
  await moveFirst(cluster);
  cluster.fault({ rpc: "CreateProducer", delayMs: 3_000 });
  const sending = send("a");
  await sim.sleep(500);
  await admin.topics.delete(topic);
  await sending;
  expect((await admin.topics.describe(topic)).partitions).toHaveLength(3);
  expect(await texts(await danube.subscribe(billing), 1)).toEqual(["a"]);
});

scenario("a slow deletion is not taken for finished", async (sim) => {
  const { cluster, danube, admin } = await setUp(sim, { brokers: 3 });
  const { send } = await danube.createProducer({ ...options, route: () => 0 });
  await sim.sleep(15_000);
  await admin.topics.delete(topic);
  await sim.sleep(100);
  // Stands for a partition that the deletion has yet to reach.
  await cluster.createTopic(`${topic}-part-2`);
  const sending = send("a");
  await sim.sleep(3_000);
  await admin.topics.delete(topic);
  await sim.sleep(3_000);
  expect(cluster.topics()).toEqual([]);
  await sending;
  expect(await texts(await danube.subscribe(billing), 1)).toEqual(["a"]);
});
