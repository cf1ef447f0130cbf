import { expect } from "vitest";
import { denied, failure, setUp, texts } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";

scenario("if one partition refuses, the error lists those that have lost the subscription", async (sim) => {
  const { danube, admin } = await setUp(sim);
  await danube.createProducer({ topic, partitions: 3, subscriptions: [{ name: "billing" }] });
  await danube.subscribe({ topic, subscription: "billing", partitions: [2] });
  await sim.sleep(1_000);
  await expect(admin.subscriptions.unsubscribe(topic, "billing")).rejects.toMatchObject({
    code: "EXCLUSIVE_CONSUMER",
    message: expect.stringMatching(`already deleted from ${topic}-part-0, ${topic}-part-1$`),
  });
  await expect(admin.subscriptions.unsubscribe(topic, "billing")).rejects.toMatchObject({
    message: expect.not.stringContaining("already deleted"),
  });
});

scenario.each([1, 3])("deletes a subscription after a restart of %i brokers", async (sim, brokers) => {
  const { cluster, danube, admin } = await setUp(sim, { brokers });
  const subscriptions = [{ name: "billing", type: "exclusive" }, { name: "team/audit" }] as const;
  await (await danube.createProducer({ topic, partitions: 3, subscriptions })).close();
  for (let index = 0; index < brokers; index++) {
    await cluster.restart(index);
  }
  await sim.sleep(1_000);
  for (const { name } of subscriptions) {
    expect(await admin.subscriptions.unsubscribe(topic, name)).toBe(true);
  }
  expect(await admin.subscriptions.list(topic)).toEqual([]);
});

scenario.each([
  ["billing", "key-shared", 0],
  // Brokers cannot report the consumers of this name.
  ["team/billing", "exclusive", 1],
  ["team/billing", "shared", 1],
] as const)("a refusal leaves the consumer of %s (%s) running", async (sim, subscription, type, visits) => {
  const { cluster, danube, admin } = await setUp(sim, { brokers: 3 });
  await cluster.createTopic(topic);
  const consumer = await danube.subscribe({ topic, subscription, type });
  await sim.sleep(1_000);
  const [subscribes, closes] = [cluster.calls("Subscribe"), cluster.calls("CloseConsumer")];
  await expect(admin.subscriptions.unsubscribe(topic, subscription)).rejects.toMatchObject({
    code: "EXCLUSIVE_CONSUMER",
  });
  expect(cluster.calls("Subscribe") - subscribes).toBe(visits);
  expect(cluster.calls("CloseConsumer") - closes).toBe(type === "shared" ? 1 : 0);
  await cluster.publish(topic, "order");
  expect(await texts(consumer, 1)).toEqual(["order"]);
});

scenario("after a seek, the error names the missing Consume permission", async (sim) => {
  const { cluster, admin } = await setUp(sim);
  await cluster.createTopic(topic);
  await admin.subscriptions.seek(topic, "billing", "next");
  cluster.fault({ rpc: "Subscribe", ...denied });
  await expect(admin.subscriptions.unsubscribe(topic, "billing")).rejects.toMatchObject(
    failure("PERMISSION_DENIED", /grant the Consume permission/),
  );
});
