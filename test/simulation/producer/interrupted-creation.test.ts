import { expect } from "vitest";
import { ownerOf, setUp, texts } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";

scenario("recreates a topic that is deleted during producer creation", async (sim) => {
  const { cluster, danube, admin } = await setUp(sim);
  await cluster.createTopic(topic, { dispatch: "reliable" });
  cluster.fault({ rpc: "CreateProducer", delayMs: 300 });
  const producer = danube.createProducer({ topic });
  await sim.until(() => cluster.calls("CreateProducer") === 1);
  expect(await admin.topics.delete(topic)).toBe(true);
  expect(await producer).toMatchObject({ dispatch: "non-reliable" });
  expect(cluster.topics()).toMatchObject([{ topic, dispatch: "non-reliable" }]);
});

scenario("keeps messages if the topic owner is killed during producer creation", async (sim) => {
  const cluster = await sim.startCluster({ brokers: 2, failoverMs: 500 });
  const danube = sim.spawn().connect();
  await cluster.createTopic(topic);
  const before = await danube.subscribe({ topic, subscription: "s" });
  await cluster.publish(topic, "here");
  await before.close();
  cluster.fault({ rpc: "CreateProducer", delayMs: 200 });
  const publishing = danube.createProducer({ topic }).then((producer) => producer.send("there"));
  await sim.until(() => cluster.calls("CreateProducer") === 1);
  await cluster.kill(ownerOf(cluster, topic));
  await publishing;
  expect(await texts(await danube.subscribe({ topic, subscription: "s" }), 2, 5_000)).toEqual(["here", "there"]);
});
