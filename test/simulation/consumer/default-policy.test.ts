// The broker's default failure policy blocks a subscription at a message's sixth timeout, unless a consumer raises it.

import { expect } from "vitest";
import type { FailurePolicy } from "../../../src/entries/admin.ts";
import type { Intent, SubscribeOptions } from "../../../src/entries/main.ts";
import { denied, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/videos";
const encoder = { topic, subscription: "encoder" };
const types = ["shared", "key-shared", "exclusive", "failover"] as const;
const freezeMs = 400_000;

async function start(sim: Simulation, options: Partial<SubscribeOptions> = {}, intent?: Intent) {
  const fixture = await setUp(sim, { faults: "0.23" });
  const { cluster, danube, admin } = fixture;
  await cluster.createTopic(topic, { intent });
  const handled = new Set<string>();

  async function worker(app = sim.spawn()) {
    const videos = await app.connect().subscribe({ ...encoder, ...options });
    void videos.run(({ text }) => void handled.add(text()));
    return app;
  }

  /** Has the waiting messages delivered `count` more times, without starting them. */
  async function deliver(count: number, more: Partial<SubscribeOptions> = {}) {
    for (let i = 0; i < count; i++) {
      const videos = await danube.subscribe({ ...encoder, ...options, ...more });
      await sim.sleep(200);
      await videos.close();
    }
  }

  const publish = (text: string) => cluster.publish(topic, text, { key: text });
  const policy = () => admin.subscriptions.failurePolicy(topic, "encoder");
  return { ...fixture, handled, worker, deliver, publish, policy };
}

scenario("raises only the redeliveries, at a message's fourth delivery", async (sim) => {
  const { cluster, app, deliver, publish, policy } = await start(sim);
  await deliver(1);
  await publish("job");
  await deliver(3);
  const original = await policy();
  expect([original?.maxRedeliveryCount, cluster.calls("GetSubscriptionFailurePolicy")]).toEqual([5, 1]);
  await deliver(2);
  expect(await policy()).toEqual({ ...original, maxRedeliveryCount: 1_000_001 });
  expect([cluster.calls("SetSubscriptionFailurePolicy"), app.warnings()]).toEqual([1, []]);
});

scenario.each<Partial<FailurePolicy>>([
  { maxRedeliveryCount: 6 },
  { ackTimeoutMs: 31_000 },
  { baseRedeliveryDelayMs: 500 },
  { maxRedeliveryDelayMs: 10_000 },
  { backoffStrategy: "fixed" },
  { poisonPolicy: "drop" },
  { poisonPolicy: "dead-letter", deadLetterTopic: "/default/dead-videos" },
])("keeps a policy with %j", async (sim, custom) => {
  const { admin, deliver, publish, policy } = await start(sim);
  await deliver(1);
  await admin.subscriptions.setFailurePolicy(topic, "encoder", custom);
  const original = await policy();
  await publish("job");
  await deliver(5);
  expect(await policy()).toEqual(original);
});

scenario("keeps the same values on a topic with an intent, where an operator has set them", async (sim) => {
  const { admin, deliver, publish, policy } = await start(sim, {}, "task_queue");
  await deliver(1);
  await admin.subscriptions.setFailurePolicy(topic, "encoder", { poisonPolicy: "block" });
  await publish("job");
  await deliver(5);
  expect((await policy())?.maxRedeliveryCount).toBe(5);
});

scenario.each([
  ["a consumer", 600_000],
  ["an operator", 30_000],
])("after %s has raised it, deployTopic leaves a timeout of %i ms", async (sim, who, ackTimeoutMs) => {
  const { app, danube, admin, deliver, publish, policy } = await start(sim);
  await deliver(1);
  await publish("job");
  await (who === "a consumer"
    ? deliver(4)
    : admin.subscriptions.setFailurePolicy(topic, "encoder", { maxRedeliveryCount: 1_000_000 }));
  await app.modules.deployTopic(
    danube,
    admin,
    app.modules.defineTopic({ topic, subscriptions: [{ name: "encoder" }] }),
  );
  expect(await policy()).toMatchObject({ ackTimeoutMs, maxRedeliveryCount: 1_000_000 });
});

scenario.each(types)("a %s consumer continues after a pause of several minutes", async (sim, type) => {
  const { handled, worker, publish } = await start(sim, { type });
  const app = await worker();
  app.pause();
  await publish("during");
  await sim.sleep(freezeMs);
  app.resume();
  await publish("after");
  await sim.sleep(40_000);
  expect([...handled].sort()).toEqual(["after", "during"]);
});

scenario.each(types)("%s replicas revive a subscription that a frozen one has left blocked", async (sim, type) => {
  const { handled, worker, publish } = await start(sim, { type });
  const frozen = await worker();
  frozen.pause();
  await publish("during");
  await sim.sleep(freezeMs);
  frozen.kill();
  const apps = [await worker(), await worker()];
  await sim.sleep(40_000);
  expect([[...handled], apps.flatMap((app) => app.warnings())]).toEqual([["during"], []]);
});

scenario("a key-shared consumer revives a blocked key while the other keys keep it busy", async (sim) => {
  const { cluster, handled, worker, publish } = await start(sim, { type: "key-shared" });
  const frozen = await worker();
  frozen.pause();
  await publish("during");
  await sim.sleep(freezeMs);
  frozen.kill();
  await worker();
  const reads = cluster.calls("GetSubscriptionFailurePolicy");
  for (let i = 0; i < 100; i++) {
    await publish(`other-${i}`);
    await sim.sleep(1_000);
  }
  expect(handled.has("during")).toBe(true);
  expect(cluster.calls("GetSubscriptionFailurePolicy") - reads).toBeLessThanOrEqual(2);
});

scenario("a failed call is repeated at a later delivery", async (sim) => {
  const { cluster, danube, deliver, publish, policy } = await start(sim);
  await deliver(1);
  await publish("job");
  await deliver(3);
  cluster.fault({ rpc: "SetSubscriptionFailurePolicy", drop: "request", times: 1 });
  const videos = await danube.subscribe(encoder);
  await sim.sleep(11_000);
  expect((await policy())?.maxRedeliveryCount).toBe(5);
  await videos.close();
  await deliver(1);
  expect((await policy())?.maxRedeliveryCount).toBe(1_000_001);
});

scenario("without ManageTopic, nothing changes, and nothing is reported", async (sim) => {
  const { cluster, app, deliver, publish } = await start(sim);
  cluster.fault({ rpc: "DescribeTopic", ...denied });
  await deliver(1);
  await publish("job");
  await deliver(6);
  const calls = [cluster.calls("DescribeTopic"), cluster.calls("SetSubscriptionFailurePolicy")];
  expect([calls, app.warnings()]).toEqual([[1, 0], []]);
});

scenario.each([
  ["repeats a failed call", "reliable", 2],
  ["makes no call on a non-reliable topic", "non-reliable", 0],
] as const)("a key-shared consumer without redeliveries %s", async (sim, _, dispatch, calls) => {
  const { cluster, danube } = await setUp(sim);
  await cluster.createTopic(topic, { dispatch });
  void (await danube.subscribe({ ...encoder, type: "key-shared" })).run(() => {});
  let earlierCalls = 0;
  for (let i = 0; i < 24; i++) {
    await cluster.publish(topic, "job", { key: "a" });
    await sim.sleep(5_000);
    if (i === 8) {
      cluster.fault({ rpc: "DescribeTopic", drop: "request", times: 1 });
      earlierCalls = cluster.calls("DescribeTopic");
    }
  }
  expect(cluster.calls("DescribeTopic") - earlierCalls).toBe(calls);
});
