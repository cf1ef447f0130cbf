import { expect } from "vitest";
import { setUp } from "../fixture.ts";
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
