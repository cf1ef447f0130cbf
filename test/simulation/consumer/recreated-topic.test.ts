import { expect } from "vitest";
import { setUp, texts } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/fixtures";

scenario.each([
  { brokers: 1, partitions: undefined, staysOpen: false },
  { brokers: 1, partitions: 2, staysOpen: true },
  { brokers: 3, partitions: 2, staysOpen: false },
  { brokers: 3, partitions: undefined, staysOpen: true },
])("a recreated topic may reuse deduplication IDs: %j", async (sim, { brokers, partitions, staysOpen }) => {
  const { cluster, danube, admin } = await setUp(sim, { brokers });
  const open = () => danube.subscribe({ topic, subscription: "billing" });
  let orders: Awaited<ReturnType<typeof open>> | undefined;
  for (const text of ["old", "new"]) {
    await cluster.createTopic(topic, { partitions });
    orders = staysOpen && orders ? orders : await open();
    await sim.sleep(5_000);
    const { send, close } = await danube.createProducer({ topic });
    await send(text, { deduplicationId: "order-1" });
    await send(text, { deduplicationId: "order-1" });
    expect(await texts(orders, 2)).toEqual([text]);
    await Promise.all([close(), staysOpen || orders.close()]);
    await sim.sleep(1_000);
    await admin.topics.delete(topic);
  }
});

scenario("a handler that outlasts its topic does not mark the ID in the next one", async (sim) => {
  const { cluster, danube, admin } = await setUp(sim);
  await cluster.createTopic(topic);
  const handled: string[] = [];
  const orders = await danube.subscribe({ topic, subscription: "billing" });
  void orders.run(async (message) => {
    await sim.sleep(3_000);
    handled.push(new TextDecoder().decode(message.payload));
  });
  for (const text of ["old", "new"]) {
    const { send, close } = await danube.createProducer({ topic });
    await send(text, { deduplicationId: "order-1" });
    await close();
    await sim.sleep(1_000);
    await admin.topics.delete(topic);
    await cluster.createTopic(topic);
    await sim.sleep(20_000);
  }
  expect(handled).toEqual(["old", "new"]);
});

scenario("a topic that is recreated on another broker is not reported as a failover", async (sim) => {
  const { cluster, app, danube, admin } = await setUp(sim, { brokers: 3 });
  await cluster.createTopic(topic);
  await cluster.moveTopic(topic, 2);
  const orders = await danube.subscribe({ topic, subscription: "billing" });
  await cluster.publish(topic, "old");
  await cluster.publish(topic, "older");
  expect(await texts(orders, 2)).toEqual(["old", "older"]);
  await admin.topics.delete(topic);
  await sim.sleep(3_000);
  await cluster.createTopic(topic);
  expect(cluster.topics()[0]?.owner).not.toBe(2);
  await sim.sleep(5_000);
  await cluster.publish(topic, "new");
  expect([await texts(orders, 1), app.warnings("BACKLOG_SUSPECT")]).toEqual([["new"], []]);
});
