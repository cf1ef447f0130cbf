import { expect } from "vitest";
import { denied, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

// With the `admin` option, a subscription reads the ack timeout of its failure policy.

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };

scenario.each([undefined, 2])("a slow handler keeps its message (%s partitions)", async (sim, partitions) => {
  const { cluster, app, danube, admin } = await setUp(sim, { faults: "0.23" });
  await cluster.createTopic(topic, { partitions });
  const policy = { ackTimeoutMs: 3_000, maxRedeliveryCount: 1 };
  await admin.subscriptions.setFailurePolicy(topic, "billing", policy);
  const orders = await danube.subscribe({ ...billing, admin });
  await cluster.publish(topic, "slow");
  await orders.run(() => app.sleep(15_000), { limit: 1 });
  await cluster.acknowledged(topic, "billing");
  expect([cluster.consumed.length, app.warnings()]).toEqual([1, []]);
  expect(await admin.subscriptions.failurePolicy(topic, "billing")).toMatchObject(policy);
});

scenario.each([denied, { delayMs: 600_000 }])(
  "subscribes with a warning if the query fails: %j",
  async (sim, fault) => {
    const { cluster, app, danube, admin } = await setUp(sim);
    await cluster.createTopic(topic);
    cluster.fault({ rpc: "GetSubscriptionFailurePolicy", ...fault });
    const orders = await danube.subscribe({ ...billing, admin });
    expect([orders.status().ready, app.warnings()]).toMatchObject([true, [{ code: "ADMIN_FAILED" }]]);
  },
);

scenario("rejects a URL in place of an admin client", async (sim) => {
  const { cluster, danube } = await setUp(sim);
  await expect(danube.subscribe({ ...billing, admin: cluster.urls[0] as never })).rejects.toThrow("connectAdmin");
});
