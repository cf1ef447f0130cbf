import type { Interceptor } from "@connectrpc/connect";
import { describe, expect } from "vitest";
import type { SubscriptionType } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { numberedTexts } from "../../support/collect.ts";
import { denied, failure, setUp, texts, warningsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// The temporary consumer that creates a subscription must not affect any other consumer.

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };
const types = ["shared", "exclusive", "failover", "key-shared"] as const;
const listing = (type?: SubscriptionType) => ({ topic, subscriptions: [{ name: "billing", type }] });
const always = Number.POSITIVE_INFINITY;

async function existingTopic(sim: Simulation, broker?: BrokerOptions) {
  const fixture = await setUp(sim, { faults: "0.23", ...broker });
  await fixture.cluster.createTopic(topic);
  await fixture.danube.createProducer({ topic });
  return fixture;
}

/** Starts a consumer with its own name in another process, and expects it to receive `expected` promptly. */
async function expectToReceive(sim: Simulation, type: SubscriptionType, expected: string[], withinMs = 500) {
  const startedAt = sim.now();
  const consumer = await sim
    .spawn()
    .connect()
    .subscribe({ ...billing, type, name: "billing-1" });
  expect(await texts(consumer, expected.length, withinMs)).toEqual(expected);
  expect(sim.now() - startedAt).toBeLessThan(withinMs);
}

describe.each(types)("a %s subscription", (type) => {
  scenario("is created without a stream or a wait", async (sim) => {
    const { cluster, danube } = await existingTopic(sim);
    const startedAt = sim.now();
    await (await danube.createProducer(listing(type))).send("order");
    expect(sim.now() - startedAt).toBeLessThan(100);
    expect([cluster.calls("Subscribe"), cluster.calls("ReceiveMessages")]).toEqual([1, 0]);
    await expectToReceive(sim, type, ["order"]);
  });

  scenario("gets no temporary consumer beside a running one", async (sim) => {
    const { cluster, danube } = await existingTopic(sim);
    const running = await danube.subscribe({ ...billing, type });
    const before = cluster.calls("Subscribe");
    await (await sim.spawn().connect().createProducer(listing(type))).send("order");
    expect([await texts(running, 1, 100), cluster.calls("Subscribe")]).toEqual([["order"], before]);
  });

  scenario.each([
    ["denies", { code: 7, message: "RBAC: access denied" }],
    ["fails", { code: 14, message: "no healthy upstream" }],
  ])("locks nobody out if a proxy %s CloseConsumer", async (sim, _, refusal) => {
    const { cluster, danube } = await existingTopic(sim);
    cluster.fault({ rpc: "CloseConsumer", ...refusal, times: always });
    await (await danube.createProducer(listing(type))).send("order");
    // A key-shared subscription keeps the keys of a consumer without a stream for 3 s.
    await expectToReceive(sim, type, ["order"], type === "key-shared" ? 20_000 : 500);
    expect(warningsOf(danube)).toEqual([]);
  });

  scenario.each([0, 5, 10, 15, 20, 30, 40, 50, 60, 80, 100])(
    "accepts a consumer that starts %i ms after the producer",
    async (sim, lateMs) => {
      await existingTopic(sim);
      const creating = sim.spawn({ rttMs: 15 }).connect().createProducer(listing(type));
      await sim.sleep(lateMs);
      const app = sim.spawn();
      const consumer = await app.connect().subscribe({ ...billing, type });
      await (await creating).send("order");
      expect([await texts(consumer, 1, 500), app.warnings()]).toEqual([["order"], []]);
    },
  );
});

scenario("an exclusive subscription that a producer has created refuses a second name", async (sim) => {
  const { danube } = await existingTopic(sim);
  await danube.createProducer(listing("exclusive"));
  await danube.subscribe({ ...billing, type: "exclusive", name: "first" });
  await expect(danube.subscribe({ ...billing, type: "exclusive", name: "second" })).rejects.toMatchObject({
    code: "EXCLUSIVE_CONSUMER",
  });
});

scenario("a refusal by an exclusive consumer that came first proves that the subscription exists", async (sim) => {
  const { cluster, danube } = await existingTopic(sim);
  cluster.fault({ rpc: "Subscribe", delayMs: 500 });
  const creating = danube.createProducer(listing("exclusive"));
  await sim.until(() => cluster.calls("Subscribe") === 1);
  const running = await sim
    .spawn()
    .connect()
    .subscribe({ ...billing, type: "exclusive" });
  await (await creating).send("order");
  expect([await texts(running, 1, 100), cluster.calls("ReceiveMessages")]).toEqual([["order"], 1]);
});

scenario.each(["abort", "close"])("an %s during the Subscribe leaves no consumer behind", async (sim, interruption) => {
  const { cluster, danube } = await existingTopic(sim);
  cluster.fault({ rpc: "Subscribe", delayMs: 500 });
  const controller = new AbortController();
  const creating = danube.createProducer({ ...listing("exclusive"), signal: controller.signal });
  const failedAt = creating.then(
    () => expect.unreachable(),
    () => sim.now(),
  );
  await sim.until(() => cluster.calls("Subscribe") === 1);
  const interruptedAt = sim.now();
  if (interruption === "abort") {
    controller.abort();
  }
  await danube.close();
  expect(await failedAt).toBe(interruptedAt);
  await cluster.publish(topic, "order");
  await expectToReceive(sim, "exclusive", ["order"]);
});

scenario("a CloseConsumer that fails once is repeated", async (sim) => {
  const { cluster, danube } = await existingTopic(sim);
  cluster.fault({ rpc: "Subscribe", delayMs: 100 });
  const creating = danube.createProducer(listing("exclusive"));
  await sim.until(() => cluster.calls("Subscribe") === 1);
  cluster.fault({ rpc: "CloseConsumer", code: 14, message: "not now" });
  await (await creating).send("order");
  await expectToReceive(sim, "exclusive", ["order"]);
});

scenario("concurrent producers of a client subscribe once, and do not wait in turn", async (sim) => {
  const { cluster } = await existingTopic(sim);
  const danube = sim.spawn({ rttMs: 100 }).connect();
  const startedAt = sim.now();
  await Promise.all(Array.from({ length: 30 }, () => danube.createProducer(listing())));
  expect(cluster.calls("Subscribe")).toBe(1);
  expect(sim.now() - startedAt).toBeLessThan(1_200);
});

scenario("a producer creates the subscription itself if a concurrent producer fails to", async (sim) => {
  const { cluster, danube, admin } = await existingTopic(sim);
  cluster.fault({ rpc: "Subscribe", ...denied, times: 1 });
  const results = await Promise.allSettled([0, 1].map(() => danube.createProducer(listing())));
  expect(results).toContainEqual({ status: "fulfilled", value: expect.anything() });
  expect(results.find(({ status }) => status === "rejected")).toMatchObject({
    reason: failure("PERMISSION_DENIED", /cannot create subscription billing of \/default\/orders/),
  });
  expect(await admin.subscriptions.exists(topic, "billing")).toBe(true);
});

describe("a consumer limit of the topic", () => {
  const limit = { rpc: "Subscribe", code: 8, message: "Consumer limit per topic reached" } as const;
  const subscriptions = numberedTexts(3).map((name) => ({ name }));

  scenario("is not used up by the temporary consumers themselves", async (sim) => {
    const { cluster, danube, admin } = await existingTopic(sim);
    cluster.fault({ ...limit, times: 2 });
    await danube.createProducer({ topic, subscriptions });
    expect((await admin.subscriptions.list(topic)).sort()).toEqual(numberedTexts(3));
  });

  scenario("is reported if it prevents a subscription", async (sim) => {
    const { cluster, danube } = await existingTopic(sim);
    cluster.fault({ ...limit, times: always });
    await expect(danube.createProducer({ topic, subscriptions })).rejects.toMatchObject({ code: "CONSUMER_LIMIT" });
  });
});

scenario("a subscription whose consumer has stopped reading delays a producer only briefly", async (sim) => {
  const { cluster, danube } = await existingTopic(sim);
  await danube.createProducer(listing());
  const app = sim.spawn();
  const interceptors: Interceptor[] = [
    (next) => async (request) => {
      if (!request.stream && Reflect.get(request.message, "subscriptionName") === "billing") {
        await app.sleep(60_000);
      }
      return next(request);
    },
  ];
  const startedAt = sim.now();
  await app.connect({ interceptors }).createProducer(listing());
  expect(sim.now() - startedAt).toBeLessThan(2_000);
  expect(cluster.calls("Subscribe")).toBe(1);
});

scenario("a slow Nack does not hide that a subscription is missing", async (sim) => {
  const { cluster, danube } = await existingTopic(sim);
  const endDelay = cluster.fault({ rpc: "Nack", delayMs: 2_000, times: always });
  await (await danube.createProducer(listing())).send("order");
  endDelay();
  await expectToReceive(sim, "shared", ["order"]);
});

scenario("a topic that is deleted before its subscription exists is created again", async (sim) => {
  const { cluster, danube, admin } = await existingTopic(sim);
  cluster.fault({ rpc: "Subscribe", delayMs: 500 });
  const creating = danube.createProducer(listing());
  await sim.until(() => cluster.calls("Subscribe") === 1);
  await admin.topics.delete(topic);
  await (await creating).send("order");
  await expectToReceive(sim, "shared", ["order"]);
});

scenario.each(types)("a producer that starts after a move loads the %s subscription first", async (sim, type) => {
  const { cluster, danube, admin } = await existingTopic(sim, { brokers: 3 });
  await (await danube.createProducer(listing(type))).send("before");
  await admin.topics.unload(topic);
  await sim.sleep(5_000);
  const { send } = await sim.spawn().connect().createProducer(listing(type));
  expect(cluster.calls("Subscribe")).toBe(2);
  await send("after");
  await expectToReceive(sim, type, ["before", "after"]);
});
