import { describe, expect } from "vitest";
import { numberedTexts } from "../../support/collect.ts";
import { denied, setUp, texts, warningsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster } from "../harness/simulation.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };
const subscriptions = [{ name: "billing" }];
const grown = { topic, partitions: 4, grow: true };

const namesIn = (cluster: SimulatedCluster) => cluster.topics().map((info) => info.topic);

describe("a rejected grow adds no partition", () => {
  scenario.each([
    ["reliable", "non-reliable"],
    ["non-reliable", "reliable"],
  ])("a %s topic, requested as %s", async (sim, actual, dispatch) => {
    const { cluster, danube } = await setUp(sim, { brokers: 3 });
    await cluster.createTopic(topic, { partitions: 2, dispatch: actual });
    await expect(danube.createProducer({ ...grown, dispatch })).rejects.toMatchObject({ code: "DISPATCH_MISMATCH" });
    await sim.sleep(1_000);
    expect(namesIn(cluster)).toHaveLength(2);
    expect(await danube.createProducer({ ...grown, dispatch: actual })).toMatchObject({ partitions: 4 });
  });

  scenario("another schema", async (sim) => {
    const { app, cluster, danube } = await setUp(sim, { brokers: 3 });
    await danube.createProducer({ topic, partitions: 2, schema: app.modules.text("orders") });
    const mismatched = danube.createProducer({
      ...grown,
      dispatch: "non-reliable",
      schema: app.modules.text("refunds"),
    });
    await expect(mismatched).rejects.toMatchObject({ code: "SCHEMA_MISMATCH" });
    await sim.sleep(1_000);
    expect(namesIn(cluster)).toHaveLength(2);
  });
});

scenario.each([
  ["reliable", "realtime"],
  ["non-reliable", "task_queue"],
])("adds no partition to a %s topic with the intent %s", async (sim, dispatch, intent) => {
  const { cluster, danube } = await setUp(sim, { brokers: 3 });
  await cluster.createTopic(topic, { partitions: 2, dispatch });
  const mismatched = danube.createProducer({ ...grown, create: { intent } });
  await expect(mismatched).rejects.toMatchObject({ code: "DISPATCH_MISMATCH" });
  expect(namesIn(cluster)).toHaveLength(2);
});

scenario("does not fill a gap with a partition of another dispatch strategy", async (sim) => {
  const { cluster, danube } = await setUp(sim);
  await cluster.createTopic(`${topic}-part-1`);
  const mismatched = danube.createProducer({ topic, dispatch: "non-reliable" });
  await expect(mismatched).rejects.toMatchObject({ code: "DISPATCH_MISMATCH" });
  expect(namesIn(cluster)).toHaveLength(1);
});

describe("a retry completes an interrupted growth", () => {
  scenario.slow.each(["ListSubscriptions", "SeekSubscription", "SetSubscriptionFailurePolicy"])(
    "after %s has timed out",
    async (sim, rpc) => {
      const { cluster, danube, admin } = await setUp(sim, { brokers: 3 });
      await cluster.createTopic(topic, { partitions: 2 });
      await admin.subscriptions.setFailurePolicy(topic, "billing", { ackTimeoutMs: 77_000 });
      await (await danube.subscribe(billing)).close();

      const heal = cluster.fault({ rpc, code: 14, message: "unavailable", times: 1_000 });
      const interrupted = sim.spawn().connect();
      await expect(interrupted.createProducer({ ...grown, createTimeoutMs: 5_000 })).rejects.toMatchObject({
        code: "TIMEOUT",
      });
      await interrupted.close();
      heal();

      const { send } = await danube.createProducer(grown);
      await Promise.all(numberedTexts(20).map((text) => send(text)));
      expect((await texts(await danube.subscribe(billing), 20)).sort()).toEqual(numberedTexts(20).sort());
      expect(warningsOf(danube)).toEqual([]);
      const policy = await admin.subscriptions.failurePolicy(`${topic}-part-3`, "billing");
      expect(policy).toMatchObject({ ackTimeoutMs: 77_000 });
    },
  );

  scenario.each(["exclusive", "key-shared"] as const)(
    "without ManageTopic, for a listed %s subscription",
    async (sim, type) => {
      const { cluster, danube } = await setUp(sim);
      cluster.fault({ rpc: "ListSubscriptions", ...denied, times: 100 });
      await cluster.createTopic(topic, { partitions: 4 });
      await (await danube.subscribe({ ...billing, type, partitions: [0, 1] })).close();
      const { send } = await danube.createProducer({ ...grown, subscriptions: [{ name: "billing", type }] });
      await Promise.all(numberedTexts(20).map((text) => send(text)));
      expect(warningsOf(danube)).toEqual([]);
      expect((await texts(await danube.subscribe({ ...billing, type }), 20)).sort()).toEqual(numberedTexts(20).sort());
    },
  );

  scenario("delivers what another producer has sent to a new partition in the meantime", async (sim) => {
    const { cluster, danube } = await setUp(sim);
    await cluster.createTopic(topic, { partitions: 2 });
    await (await danube.subscribe(billing)).close();
    await cluster.createTopic(`${topic}-part-3`);
    await cluster.publish(`${topic}-part-3`, "early");
    await (await danube.createProducer({ ...grown, route: () => 2 })).send("late");
    expect((await texts(await danube.subscribe(billing), 2)).sort()).toEqual(["early", "late"]);
  });

  scenario("names the subscriptions that it cannot copy, if admin is set", async (sim) => {
    const { app, cluster, danube, admin } = await setUp(sim);
    cluster.fault({ rpc: "SeekSubscription", ...denied, times: 100 });
    await cluster.createTopic(topic, { partitions: 4 });
    await (await danube.subscribe({ ...billing, partitions: [0, 1] })).close();
    await danube.createProducer({ ...grown, admin });
    expect(app.warnings()).toMatchObject([{ message: expect.stringContaining("the subscriptions billing may miss") }]);
  });
});

scenario.each([true, false])(
  "grow changes nothing in a complete topic, and does not warn (ManageTopic: %s)",
  async (sim, canManage) => {
    const { cluster, danube } = await setUp(sim, { brokers: 3 });
    await cluster.createTopic(topic, { partitions: 4 });
    await danube.subscribe(billing);
    if (!canManage) {
      cluster.fault({ rpc: "ListSubscriptions", ...denied });
    }
    const writes = () =>
      (["Subscribe", "SeekSubscription", "SetSubscriptionFailurePolicy"] as const).map((rpc) => cluster.calls(rpc));
    const before = writes();
    await danube.createProducer({ ...grown, subscriptions });
    expect([writes(), warningsOf(danube)]).toEqual([before, []]);
  },
);

describe("admin.topics.create with a higher count", () => {
  scenario.each([1, 3])("extends subscriptions and their policies (%i brokers)", async (sim, brokers) => {
    const { cluster, danube, admin } = await setUp(sim, { brokers });
    await cluster.createTopic(topic, { partitions: 2 });
    await admin.subscriptions.setFailurePolicy(topic, "billing", { ackTimeoutMs: 77_000 });
    await (await danube.subscribe(billing)).close();
    expect(await admin.topics.create(topic, { dispatch: "reliable", partitions: 4 })).toBe(true);
    await cluster.publish(`${topic}-part-3`, "order");
    expect(await texts(await danube.subscribe(billing), 1)).toEqual(["order"]);
    expect(await admin.subscriptions.failurePolicy(`${topic}-part-3`, "billing")).toMatchObject({
      ackTimeoutMs: 77_000,
    });
  });

  scenario("adds no partition if it cannot list the subscriptions", async (sim) => {
    const { cluster, danube, admin } = await setUp(sim, { brokers: 3 });
    await danube.createProducer({ topic, partitions: 2, subscriptions });
    cluster.fault({ rpc: "ListSubscriptions", code: 14, message: "unavailable", times: 1_000 });
    const grown = admin.topics.create(topic, { dispatch: "reliable", partitions: 4 });
    await expect(grown).rejects.toMatchObject({ code: "UNAVAILABLE" });
    expect(await admin.topics.list({ namespace: "default" })).toHaveLength(2);
  });

  scenario.each(["ListSubscriptions", "SeekSubscription"] as const)(
    "with grow, resolves even if %s fails",
    async (sim, rpc) => {
      const { cluster, danube, admin } = await setUp(sim, { brokers: 3 });
      await danube.createProducer({ topic, partitions: 2, subscriptions });
      cluster.fault({ rpc, code: 14, message: "unavailable", times: 1_000 });
      expect(await admin.topics.create(topic, { dispatch: "reliable", partitions: 4, grow: true })).toBe(true);
    },
  );
});
