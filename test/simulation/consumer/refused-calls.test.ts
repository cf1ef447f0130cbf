// A refused optional call is not repeated for almost a minute, and a rejected token is no refusal.

import { Code, ConnectError, type Interceptor } from "@connectrpc/connect";
import { describe, expect } from "vitest";
import type { SubscribeOptions } from "../../../src/entries/main.ts";
import { PermissionDenied, Unauthenticated, Unimplemented } from "../../../src/wire/code.ts";
import { denied, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/jobs";
const workers = { topic, subscription: "workers" };

async function start(sim: Simulation) {
  const fixture = await setUp(sim);
  await fixture.cluster.createTopic(topic);
  async function publish(count: number, intervalMs = 0) {
    for (let i = 0; i < count; i++) {
      await fixture.cluster.publish(topic, "job");
      await sim.sleep(intervalMs);
    }
  }
  return { ...fixture, publish };
}

describe.each([false, true])("with the admin option: %s", (hasAdmin) => {
  scenario.each([
    [PermissionDenied, 55_000],
    [Unimplemented, 55_000],
    [Unauthenticated, 0],
  ])("after status %i, the policy is read again in %i ms", async (sim, code, pauseMs) => {
    const { cluster, app, danube, admin, publish } = await start(sim);
    const reads = () => cluster.calls("GetSubscriptionFailurePolicy");
    const jobs = await danube.subscribe({ ...workers, ...(hasAdmin && { admin }) });
    void jobs.run(() => app.sleep(900));
    const allow = cluster.fault({ rpc: "GetSubscriptionFailurePolicy", code });
    await publish(1, 1_000);
    allow();
    const before = reads();
    await publish(Math.max(0, pauseMs / 1_000 - 2), 1_000);
    expect(reads()).toBe(before);
    await publish(3, 1_000);
    expect(reads()).toBeGreaterThan(before);
  });

  scenario("the window grows once the permission is granted", async (sim) => {
    const { cluster, app, danube, admin, publish } = await start(sim);
    const allow = cluster.fault({ rpc: "GetSubscriptionDispatchConfig", ...denied });
    const jobs = await danube.subscribe({ ...workers, ...(hasAdmin && { admin }) });
    void jobs.run(() => app.sleep(2_000), { concurrency: 30, order: "none" });
    await publish(600);
    await sim.sleep(10_000);
    allow();
    await sim.sleep(55_000);
    expect(await admin.subscriptions.window(topic, "workers")).toBe(31);
  });
});

scenario(
  "a lasting refusal of the admin option is reported once, and does not affect other subscriptions",
  async (sim) => {
    const { cluster, app, danube, admin, publish } = await start(sim);
    const allow = cluster.fault({ rpc: "GetSubscriptionFailurePolicy", ...denied });
    void (await danube.subscribe({ ...workers, admin })).run(() => app.sleep(900));
    await publish(150, 1_000);
    expect([cluster.calls("GetSubscriptionFailurePolicy"), app.warnings()]).toMatchObject([
      3,
      [{ code: "ADMIN_FAILED" }],
    ]);
    allow();
    await danube.subscribe({ topic, subscription: "audit", admin: app.connectAdmin() });
    expect(cluster.calls("GetSubscriptionFailurePolicy")).toBe(4);
  },
);

scenario("a silent admin option leaves a key-shared consumer the time to subscribe", async (sim) => {
  const { cluster, danube, admin } = await start(sim);
  cluster.fault({ rpc: "GetSubscriptionFailurePolicy", delayMs: 600_000 });
  const jobs = await danube.subscribe({ ...workers, type: "key-shared", admin, createTimeoutMs: 2_500 });
  expect(jobs.status().ready).toBe(true);
});

scenario("rejects a copy of an admin client that has only the public methods", async (sim) => {
  const { danube, admin } = await start(sim);
  const subscriptions = { ...admin.subscriptions, ownerInvoker: undefined };
  await expect(danube.subscribe({ ...workers, admin: { ...admin, subscriptions } })).rejects.toThrow("connectAdmin()");
});

scenario("a busy replica hands back messages once a proxy allows Nack", async (sim) => {
  const { cluster, app, danube, publish } = await start(sim);
  const allow = cluster.fault({ rpc: "Nack", ...denied });
  void (await danube.subscribe(workers)).run(() => app.sleep(600_000));
  await publish(8);
  const free = await sim.spawn().connect().subscribe(workers);
  void free.run(() => {});
  await sim.sleep(30_000);
  // Each consumer also makes one at its start.
  expect([cluster.calls("Nack"), free.status().handled]).toEqual([2 + 1, 0]);
  allow();
  await sim.sleep(50_000);
  expect(free.status().handled).toBe(7);
});

scenario.each([
  [PermissionDenied, 1],
  [Unauthenticated, 2],
])(
  "after status %i, the starts of two suspects cause %i call(s), and later ones are counted",
  async (sim, code, calls) => {
    const { cluster, app, danube, publish } = await start(sim);
    const options: SubscribeOptions = { ...workers, deadLetter() {} };
    await (await danube.subscribe(options)).close();
    await publish(3);
    for (let i = 0; i < 2; i++) {
      const idle = await danube.subscribe(options);
      await sim.sleep(100);
      await idle.close();
    }
    const allow = cluster.fault({ rpc: "ReportProgress", code });
    void (await danube.subscribe(options)).run(() => app.sleep(40_000));
    await sim.sleep(50_000);
    expect(cluster.calls("ReportProgress")).toBe(calls);
    allow();
    await sim.sleep(40_000);
    expect(cluster.calls("ReportProgress")).toBe(calls + 1);
  },
);

scenario("a standby stops probing once it may query the broker", async (sim) => {
  const { cluster, danube } = await start(sim);
  const allow = cluster.fault({ rpc: "ExplainConsumerStall", ...denied });
  const exclusive = { ...workers, type: "exclusive" } as const;
  const standby = await danube.subscribe(exclusive);
  await sim.sleep(11_000);
  const active = sim.spawn();
  await active.connect().subscribe(exclusive);
  await sim.sleep(20_000);
  allow();
  const streams = cluster.calls("ReceiveMessages");
  await sim.sleep(200_000);
  expect([standby.status().ready, cluster.calls("ReceiveMessages")]).toEqual([false, streams]);
  active.kill();
  await sim.until(() => standby.status().ready, 6_000);
});

scenario("a standby that may not query the broker uses the admin option", async (sim) => {
  const { cluster, app, admin } = await start(sim);
  let refusals = 0;
  const forbid: Interceptor = (next) => (request) =>
    request.method.name === "ExplainConsumerStall"
      ? Promise.reject(new ConnectError(`refusal ${++refusals}`, Code.PermissionDenied))
      : next(request);
  const danube = app.connect({ interceptors: [forbid] });
  const exclusive = { ...workers, type: "exclusive" } as const;
  const standby = await danube.subscribe({ ...exclusive, admin });
  await sim.spawn().connect().subscribe(exclusive);
  await sim.sleep(200_000);
  expect([standby.status().ready, cluster.calls("ReceiveMessages"), refusals]).toEqual([false, 2, 4]);
});
