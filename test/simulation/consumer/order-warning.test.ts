// ORDER_NOT_KEPT: replicas that break an expected order, and consumers whose gaps only look like that.

import { expect } from "vitest";
import type { RunOptions, SubscribeOptions } from "../../../src/entries/main.ts";
import { denied, setUp } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/accounts";
const ledger = { topic, subscription: "ledger" };

async function start(sim: Simulation, partitions?: number) {
  const fixture = await setUp(sim);
  await fixture.cluster.createTopic(topic, { partitions });
  const producer = await fixture.danube.createProducer({ topic });
  const apps: Application[] = [];

  async function replica(options: Partial<SubscribeOptions> = {}, runOptions: RunOptions = {}) {
    const app = sim.spawn();
    apps.push(app);
    const accounts = await app.connect().subscribe({ ...ledger, ...options });
    void accounts.run(() => app.sleep(50), runOptions);
    return { app, accounts };
  }

  async function send(count: number, hasKeys = true) {
    for (let i = 0; i < count; i++) {
      await producer.send("update", hasKeys ? { key: `account-${i % 7}` } : {});
    }
    await sim.sleep(5_000);
  }

  const warnings = () => apps.map((app) => app.warnings().map(({ code }) => code));
  return { ...fixture, producer, apps, replica, send, warnings };
}

scenario.each([
  [undefined, {}],
  [3, { concurrency: 4 }],
  [undefined, { order: "partition" }],
] as const)("each replica warns once (partitions: %s, %j)", async (sim, partitions, runOptions) => {
  const { cluster, apps, replica, send, warnings } = await start(sim, partitions);
  await replica({}, runOptions);
  await replica({}, runOptions);
  await send(60);
  const probes = cluster.calls("ExtendVisibility");
  await send(60);
  expect(warnings()).toEqual([["ORDER_NOT_KEPT"], ["ORDER_NOT_KEPT"]]);
  expect(apps[0]?.warnings()[0]?.message).toMatch(/deploy is enough.*type: "key-shared".*type: "shared"/);
  expect(cluster.calls("ExtendVisibility")).toBe(probes);
});

scenario.each<[string, Partial<SubscribeOptions>, RunOptions, boolean]>([
  ['type: "shared"', { type: "shared" }, {}, true],
  ['type: "key-shared"', { type: "key-shared" }, {}, true],
  ['type: "failover"', { type: "failover" }, {}, true],
  ['order: "none"', {}, { order: "none" }, true],
  ["messages without keys", {}, {}, false],
])("replicas with %s neither warn nor probe", async (sim, _, options, runOptions, hasKeys) => {
  const { cluster, replica, send, warnings } = await start(sim);
  await replica(options, runOptions);
  await replica(options, runOptions);
  await send(60, hasKeys);
  expect([warnings(), cluster.calls("ExtendVisibility")]).toEqual([[[], []], 0]);
});

scenario("a loop does not warn", async (sim) => {
  const { app, danube, replica, send } = await start(sim);
  await replica({ type: "shared" });
  const accounts = await danube.subscribe(ledger);
  void (async () => {
    for await (const _ of accounts) {
      await app.sleep(50);
    }
  })();
  await send(60);
  expect([accounts.status().handled, app.warnings()]).toEqual([30, []]);
});

scenario("a run warns of messages that have arrived before it started", async (sim) => {
  const { app, danube, send } = await start(sim);
  await sim.spawn().connect().subscribe(ledger);
  const accounts = await danube.subscribe(ledger);
  await send(4);
  void accounts.run(() => {});
  await sim.sleep(1_000);
  expect(app.warnings()).toMatchObject([{ code: "ORDER_NOT_KEPT" }]);
});

scenario("a consumer that is alone does not warn of expired messages, and limits its probes", async (sim) => {
  const { cluster, danube, producer, replica, warnings } = await start(sim);
  await (await danube.subscribe(ledger)).close();
  for (let i = 0; i < 200; i++) {
    await producer.send("update", { key: "account", ...(i % 2 === 1 && { ttlMs: 1_000 }) });
  }
  await sim.sleep(5_000);
  const { accounts } = await replica();
  await sim.sleep(6_000);
  expect([accounts.status().handled, warnings()]).toEqual([100, [[]]]);
  expect(cluster.calls("ExtendVisibility")).toBeGreaterThan(0);
  expect(cluster.calls("ExtendVisibility")).toBeLessThanOrEqual(30);
});

scenario("a consumer does not warn of messages that went to another one while it was disconnected", async (sim) => {
  const { danube, replica, send, warnings } = await start(sim);
  const { accounts } = await replica();
  await send(1);
  accounts.stop();
  await send(1);
  const visitor = await danube.subscribe(ledger);
  await send(2);
  visitor.stop({ timeoutMs: 0 });
  await visitor.close();
  void accounts.run(() => sim.sleep(2_000));
  await send(3);
  expect(warnings()).toEqual([[]]);
});

scenario("failover replicas of a subscription that is loaded as shared get the procedure", async (sim) => {
  const { cluster, danube, apps, replica, send, warnings } = await start(sim);
  cluster.fault({ rpc: "GetSubscriptionFailurePolicy", ...denied });
  await (await danube.subscribe(ledger)).close();
  await replica({ type: "failover" });
  await replica({ type: "failover" });
  await send(60, false);
  expect(warnings()).toEqual([["ORDER_NOT_KEPT"], ["ORDER_NOT_KEPT"]]);
  expect(apps[0]?.warnings()[0]?.message).toMatch(/other than failover.*danube-js subscriptions seek/);
});
