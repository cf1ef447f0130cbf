import { expect } from "vitest";
import { failure, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";

scenario.each([undefined, 2])(
  "DISPATCH_MISMATCH says how to get a reliable topic (partitions: %s)",
  async (sim, partitions) => {
    const { danube } = await setUp(sim);
    await danube.createProducer({ topic, partitions });
    const advice = failure("DISPATCH_MISMATCH", /another name.*`danube-js topics delete \/default\/orders`/);
    await expect(danube.createProducer({ topic, partitions, dispatch: "reliable" })).rejects.toMatchObject(advice);
    await expect(danube.createProducer({ topic, subscriptions: [{ name: "billing" }] })).rejects.toMatchObject(advice);
  },
);

scenario("NAMESPACE_NOT_FOUND names the command that creates the namespace", async (sim) => {
  const { danube, admin } = await setUp(sim);
  const topic = "/farm/seeds";
  const advice = failure("NAMESPACE_NOT_FOUND", /`danube-js namespaces create farm`/);
  await expect(danube.createProducer({ topic })).rejects.toMatchObject(advice);
  await expect(danube.createProducer({ topic, create: { intent: "task_queue" } })).rejects.toMatchObject(advice);
  await expect(admin.topics.create(topic, { dispatch: "reliable" })).rejects.toMatchObject(advice);
});

scenario("the embedded broker lists the messages of all partitions, in the order accepted", async (sim) => {
  const { cluster, danube } = await setUp(sim, { brokers: 3 });
  const { send } = await danube.createProducer({ topic, partitions: 3 });
  await (await danube.createProducer({ topic: "/default/orders2" })).send("other");
  const texts = ["a", "b", "c", "d", "e"];
  for (const text of texts) {
    await send(text);
  }
  expect(cluster.messages(topic).map(({ text }) => text)).toEqual(texts);
  expect(cluster.messages(`${topic}-part-0`).length).toBeLessThan(3);
});
