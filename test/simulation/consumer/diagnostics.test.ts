import { expect, vi } from "vitest";
import type { RunOptions, Subscription } from "../../../src/entries/main.ts";
import { numberedTexts } from "../../support/collect.ts";
import { denied, setUp, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing", create: { dispatch: "reliable" } } as const;
const healthy = { ready: true, live: true, reasons: [] };

function expectReason(sim: Simulation, subscription: Subscription, reason: RegExp): Promise<void> {
  return sim.eventually(
    async () => expect((await subscription.explain()).reasons.join("\n")).toMatch(reason),
    shortWaitMs,
  );
}

scenario("explain() reports why a subscription is not making progress", async (sim) => {
  const { danube, cluster } = await setUp(sim, { brokers: 3 });
  const orders = await danube.subscribe(billing);
  await expectReason(sim, orders, /no loop or run/);
  void orders.run(() => new Promise(() => {}));
  await expectReason(sim, orders, /is waiting for messages.*"from".*no backlog/s);
  await Promise.all(numberedTexts(25).map((text) => cluster.publish(topic, text)));
  await expectReason(
    sim,
    orders,
    /has been processing message .* 9 other message\(s\) unacknowledged.*window .* is full.*backlog of 25/s,
  );
  expect((await orders.explain()).partitions).toMatchObject([{ broker: { backlog: 25, open: 10, consumers: 1 } }]);
  expect(danube.health()).toEqual(healthy);
  await sim.eventually(
    () => expect(danube.health({ stuckAfterMs: 50 })).toMatchObject({ ready: false, live: false }),
    shortWaitMs,
  );
});

scenario('explain() does not suggest "from" if it is set', async (sim) => {
  const { danube } = await setUp(sim);
  const orders = await danube.subscribe({ ...billing, from: "beginning" });
  void orders.run(() => {});
  await expectReason(sim, orders, /^the client is waiting for messages$/m);
});

scenario.each<[string, RunOptions, boolean, boolean]>([
  ["the default options", {}, true, true],
  ["handlerTimeoutMs", { handlerTimeoutMs: 60_000 }, false, true],
  ["unused concurrency", { concurrency: 2 }, true, false],
])("the advice for a busy run() with %s omits the options in use", async (sim, _, options, timeout, concurrency) => {
  const { danube, cluster } = await setUp(sim);
  const orders = await danube.subscribe(billing);
  void orders.run(() => new Promise(() => {}), options);
  await cluster.publish(topic, "job");
  await expectReason(sim, orders, /has been processing/);
  const [reason = ""] = (await orders.explain()).reasons;
  expect([reason.includes("timeout"), reason.includes('"concurrency"')]).toEqual([timeout, concurrency]);
  await expect(orders.run(() => {})).rejects.toThrow(concurrency ? /set "concurrency"/ : /consumed; call stop\(\)/);
});

scenario("explain() detects a missing ack() without broker diagnostics", async (sim) => {
  const { danube, cluster } = await setUp(sim);
  cluster.fault({ rpc: "ExplainConsumerStall", ...denied });
  const orders = await danube.subscribe({ ...billing, ack: "manual" });
  void orders.run(() => {});
  await Promise.all(numberedTexts(12).map((text) => cluster.publish(topic, text)));
  await expectReason(sim, orders, /10 message\(s\) waiting for message\.ack/);
  await expectReason(sim, orders, /requires the permission ManageTopic/);
});

scenario("explain() asks the broker through the admin option", async (sim) => {
  const { danube, admin, cluster } = await setUp(sim);
  const explain = vi.fn(admin.subscriptions.explain);
  const create = { dispatch: "reliable", partitions: 2 } as const;
  const subscriptions = { ...admin.subscriptions, explain };
  const orders = await danube.subscribe({ ...billing, create, admin: { ...admin, subscriptions } });
  await cluster.publish(`${topic}-part-1`, "order");
  expect((await orders.explain()).partitions.map(({ broker }) => broker?.backlog)).toEqual([0, 1]);
  expect(explain).toHaveBeenCalledTimes(2);
  explain.mockReturnValue(new Promise(() => {}));
  await expectReason(sim, orders, /no diagnosis available/);
});

scenario.slow("health() reports a client with a standby consumer as ready", async (sim) => {
  const { danube } = await setUp(sim);
  const orders = await danube.subscribe({ ...billing, type: "exclusive" });
  await sim
    .spawn()
    .connect()
    .subscribe({ ...billing, type: "exclusive" });
  await expectReason(sim, orders, /on standby/);
  expect(danube.health()).toEqual({ ...healthy, reasons: [expect.stringContaining("on standby")] });
});

scenario("a publishing client becomes ready again after an outage without sending a message", async (sim) => {
  const { danube, cluster } = await setUp(sim);
  expect(danube.health()).toMatchObject({ ready: false, live: true });
  const { send } = await danube.createProducer({ topic });
  expect(danube.health()).toEqual(healthy);
  await cluster.kill(0);
  await expect(send("lost", { timeoutMs: 200 })).rejects.toThrow();
  await sim.eventually(() => expect(danube.health()).toMatchObject({ ready: false, live: true }), shortWaitMs);
  await cluster.restart(0);
  await sim.eventually(() => expect(danube.health()).toEqual(healthy), shortWaitMs);
  await danube.close();
  expect(danube.health()).toMatchObject({ ready: false, live: false });
});

scenario("health() reflects the state of a connecting or failed subscription", async (sim) => {
  const { danube, cluster } = await setUp(sim);
  const opening = danube.subscribe(billing);
  expect(danube.health().reasons.join()).toMatch(/has not resolved/);
  const orders = await opening;
  await cluster.kill(0);
  await expectReason(sim, orders, /reconnecting to the broker/);
  expect(danube.health()).toMatchObject({ ready: false, live: true });
  cluster.fault({ rpc: "Subscribe", ...denied });
  await cluster.restart(0);
  await sim.eventually(() => expect(danube.health()).toMatchObject({ ready: false, live: false }), 20_000);
  await danube.close();
  await expectReason(sim, orders, /the subscription failed/);
});
