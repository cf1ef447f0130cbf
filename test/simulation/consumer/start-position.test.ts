import { describe, expect } from "vitest";
import { numberedTexts } from "../../support/collect.ts";
import { denied, setUp, texts, warningsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };
const history = numberedTexts(6);

async function withHistory(sim: Simulation) {
  const fixture = await setUp(sim, { brokers: 3, faults: "0.23" });
  const { send } = await fixture.danube.createProducer({
    topic,
    partitions: 2,
    dispatch: "reliable",
    subscriptions: [],
  });
  await Promise.all(history.map((text) => send(text)));
  return { ...fixture, send };
}

describe('from: "beginning"', () => {
  scenario("needs no admin call", async (sim) => {
    const { cluster, danube } = await withHistory(sim);
    for (const rpc of ["ListSubscriptions", "GetSubscriptionFailurePolicy", "SeekSubscription"] as const) {
      cluster.fault({ rpc, ...denied, times: 100 });
    }
    expect((await texts(await danube.subscribe({ ...billing, from: "beginning" }), 6)).sort()).toEqual(history);
  });

  scenario("applies after a failure policy was set", async (sim) => {
    const { admin, danube } = await withHistory(sim);
    await admin.subscriptions.setFailurePolicy(topic, "billing", {});
    expect((await texts(await danube.subscribe({ ...billing, from: "beginning" }), 6)).sort()).toEqual(history);
  });

  scenario("applies again after another process has deleted the subscription", async (sim) => {
    const { danube } = await withHistory(sim);
    for (let round = 0; round < 2; round++) {
      const orders = await danube.subscribe({ ...billing, from: "beginning" });
      expect((await texts(orders, 6)).sort()).toEqual(history);
      await orders.close();
      await sim.spawn().connectAdmin().subscriptions.unsubscribe(topic, "billing");
    }
  });

  scenario.each(["createProducer", "deployTopic"])("applies if %s creates the subscription", async (sim, creator) => {
    const { app, admin, danube, send } = await withHistory(sim);
    const subscriptions = [{ name: "billing", from: "beginning" }, { name: "mail" }] as const;
    const orders = app.modules.defineTopic({ topic, partitions: 2, subscriptions });
    await (creator === "deployTopic"
      ? app.modules.deployTopic(danube, admin, orders)
      : danube.createProducer(orders.producer));
    await send("new");
    expect((await texts(await danube.subscribe(billing), 7)).sort()).toEqual([...history, "new"]);
    expect(await texts(await sim.spawn().connect().subscribe(orders.consumers.mail), 7, 2_000)).toEqual(["new"]);
  });

  scenario("of a definition applies if its consumer starts first", async (sim) => {
    const { app, danube } = await withHistory(sim);
    const { consumers } = app.modules.defineTopic({ topic, subscriptions: [{ name: "billing", from: "beginning" }] });
    expect((await texts(await danube.subscribe(consumers.billing), 6)).sort()).toEqual(history);
  });
});

describe("the default", () => {
  scenario("skips the messages of a topic that this client has just created", async (sim) => {
    const { danube, send } = await withHistory(sim);
    const orders = await danube.subscribe(billing);
    await send("new");
    expect(await texts(orders, 7, 2_000)).toEqual(["new"]);
  });

  scenario.each(["reliable", "non-reliable"] as const)(
    "starts at the first stored message of a %s topic that appears during the call",
    async (sim, dispatch) => {
      const { cluster, danube } = await setUp(sim);
      const subscribing = danube.subscribe(billing);
      await sim.sleep(100);
      await cluster.createTopic(topic, { dispatch });
      await cluster.publish(topic, "first");
      const orders = await subscribing;
      await cluster.publish(topic, "second");
      const expected = dispatch === "reliable" ? ["first", "second"] : ["second"];
      expect([await texts(orders, 2, 1_000), warningsOf(danube)]).toEqual([expected, []]);
    },
  );

  scenario("starts at the first message of a topic that is recreated under a running consumer", async (sim) => {
    const { cluster, admin, danube } = await setUp(sim);
    await cluster.createTopic(topic);
    const orders = await danube.subscribe(billing);
    await admin.topics.delete(topic);
    await sim.sleep(120_000);
    await cluster.createTopic(topic);
    await cluster.publish(topic, "first");
    expect(await texts(orders, 1, 30_000)).toEqual(["first"]);
  });
});
