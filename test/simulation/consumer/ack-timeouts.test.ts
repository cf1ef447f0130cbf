import { describe, expect } from "vitest";
import type { SubscribeOptions } from "../../../src/entries/main.ts";
import { denied, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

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

describe.each([true, false])("without the admin option (may read the policy: %s)", (mayRead) => {
  async function open(sim: Simulation, type: SubscribeOptions["type"], ackTimeoutMs: number, partitions?: number) {
    const { cluster, app, danube, admin } = await setUp(sim, { faults: "0.23" });
    await cluster.createTopic(topic, { partitions });
    if (!mayRead) {
      cluster.fault({ rpc: "GetSubscriptionFailurePolicy", ...denied, times: 1_000 });
    }
    const setTimeoutTo = (ackTimeoutMs: number) =>
      admin.subscriptions.setFailurePolicy(topic, "billing", { ackTimeoutMs, maxRedeliveryCount: 0 });
    await setTimeoutTo(ackTimeoutMs);
    const orders = await danube.subscribe({ ...billing, type });

    /** Handles the messages one at a time, so that the later ones wait. */
    async function work(count: number, ms: number): Promise<void> {
      const expected = cluster.consumed.length + count;
      for (let index = 0; index < count; index++) {
        await cluster.publish(topic, "job", { key: `${index}` });
      }
      await orders.run(() => app.sleep(ms), { limit: count });
      await cluster.acknowledged(topic, "billing");
      expect([cluster.consumed.length, app.warnings()]).toEqual([expected, []]);
    }
    const calls = () => [cluster.calls("GetSubscriptionFailurePolicy"), cluster.calls("ExtendVisibility")];
    return { setTimeoutTo, work, calls };
  }

  scenario.each([
    ["shared", 1_000, undefined],
    ["shared", 5_000, 2],
    ["key-shared", 5_000, undefined],
    ["exclusive", 2_000, undefined],
    ["failover", 5_000, undefined],
  ] as const)("running and waiting messages keep their leases (%s, %i ms)", async (sim, type, ms, partitions) => {
    const { work } = await open(sim, type, ms, partitions);
    await work(3, 25_000);
  });

  scenario("leases follow a policy that changes", async (sim) => {
    const { work, setTimeoutTo } = await open(sim, "shared", 600_000);
    await work(1, 1_000);
    await setTimeoutTo(2_000);
    await work(1, 10_000);
    // This message keeps the short timeout, although the next reading shows a long one.
    await Promise.all([work(1, 10_000), sim.sleep(200).then(() => setTimeoutTo(600_000))]);
  });

  scenario("only slow messages cost calls", async (sim) => {
    const { work, calls } = await open(sim, "shared", 30_000);
    await work(10, 20);
    await sim.sleep(60_000);
    expect(calls()).toEqual([0, 0]);
    await work(1, 2_000);
    await work(1, 2_000);
    expect(calls()).toEqual(mayRead ? [2, 0] : [1, 2]);
  });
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
