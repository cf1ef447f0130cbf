import { describe, expect } from "vitest";
import { denied, failure, setUp, texts, warningsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// A creation that has reached a broker belongs to the client.

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };
const options = { topic, dispatch: "reliable", subscriptions: [{ name: "billing" }] } as const;
const rttMs = 100;

/** Publishes from a process that cannot create the subscription itself, and reads the message back. */
async function expectSubscribed(sim: Simulation): Promise<void> {
  const danube = sim.spawn().connect();
  await (await danube.createProducer({ topic })).send("later");
  expect(await texts(await danube.subscribe(billing), 1)).toEqual(["later"]);
}

describe("close()", () => {
  scenario("waits for the first sends of a lazy producer", async (sim) => {
    const { app, danube } = await setUp(sim);
    const { send } = app.modules.lazyProducer(danube, options);
    await Promise.all([send("a"), send("b"), danube.close()]);
    expect(await texts(await sim.spawn().connect().subscribe(billing), 2)).toEqual(["a", "b"]);
  });

  scenario("lets a running handler make the first send", async (sim) => {
    const { cluster, app, danube } = await setUp(sim);
    const { send } = app.modules.lazyProducer(danube, options);
    const carts = await danube.subscribe({
      topic: "/default/carts",
      subscription: "shop",
      create: { dispatch: "reliable" },
    });
    const running = carts.run(() => app.sleep(1_000).then(() => send("order")));
    await cluster.publish("/default/carts", "cart");
    await sim.sleep(500);
    await Promise.all([danube.close(), running]);
    expect(await texts(await sim.spawn().connect().subscribe(billing), 1)).toEqual(["order"]);
  });
});

scenario.each([
  ["abort", 0],
  ["abort", 3],
  ["close", 0],
  ["timeout", 0],
])("a topic gets its subscriptions after an interruption (%s, %i partitions)", async (sim, interruption, count) => {
  const { cluster } = await setUp(sim);
  const app = sim.spawn({ rttMs });
  const danube = app.connect();
  const controller = new AbortController();
  const createTimeoutMs = interruption === "timeout" ? 3_000 : undefined;
  cluster.fault({ rpc: "CreateProducer", delayMs: interruption === "timeout" ? 3_000 : 500, times: 1 });
  const creation = danube
    .createProducer({ ...options, partitions: count || undefined, createTimeoutMs, signal: controller.signal })
    .catch(({ code }) => code);
  await sim.until(() => cluster.calls("CreateProducer") > 0);
  if (interruption === "abort") {
    controller.abort();
  } else if (interruption === "close") {
    void danube.close();
  }
  expect(await creation).toBe({ abort: "CANCELED", close: "CLOSED", timeout: "TIMEOUT" }[interruption]);
  await danube.close();
  await sim.sleep(1);
  expect(app.handles().referenced).toBe(0);
  await expectSubscribed(sim);
});

scenario("an early abort creates nothing", async (sim) => {
  const { cluster } = await setUp(sim);
  const danube = sim.spawn({ rttMs }).connect();
  const controller = new AbortController();
  const creation = danube.createProducer({ ...options, signal: controller.signal }).catch(({ code }) => code);
  await sim.until(() => cluster.calls("TopicLookup") > 0);
  controller.abort();
  expect(await creation).toBe("CANCELED");
  await sim.sleep(10_000);
  expect(cluster.topics()).toEqual([]);
});

scenario.slow("a later attempt creates the subscriptions if the client could not finish", async (sim) => {
  const { cluster, danube } = await setUp(sim);
  const end = cluster.fault({ rpc: "Subscribe", code: 14, message: "not now", times: 1_000 });
  await expect(danube.createProducer({ ...options, createTimeoutMs: 2_000 })).rejects.toMatchObject(
    failure("TIMEOUT", /not now/),
  );
  await sim.sleep(3_600_000);
  end();
  await danube.createProducer({ topic });
  await danube.createProducer({ ...options, subscriptions: [{ name: "mail" }, { name: "billing" }] });
  expect(warningsOf(danube)).not.toContain("SUBSCRIPTION_MISSING");
  await expectSubscribed(sim);
});

scenario.each([59_000, 70_000])("a process that is frozen for %i ms finishes its warm-up", async (sim, frozenMs) => {
  await setUp(sim);
  const app = sim.spawn({ rttMs: 450 });
  const danube = app.connect();
  const { send, ready } = app.modules.lazyProducer(danube, options);
  void ready();
  app.pause();
  await sim.sleep(frozenMs);
  app.resume();
  await send("first");
  expect(await texts(await danube.subscribe(billing), 1)).toEqual(["first"]);
  expect(app.warnings()).toEqual([]);
});

scenario("in a Worker, a later request creates the subscriptions that an earlier one has left", async (sim) => {
  const { cluster, app, danube: reader } = await setUp(sim);
  let request = 0;
  const danube = app.modules.connectInWorker({ brokers: cluster.urls, onEvent() {} }, () => request);
  const { send } = app.modules.lazyProducer(danube, options);
  // The first request never gets past the topic.
  cluster.fault({ rpc: "Subscribe", delayMs: 3_600_000 });
  await expect(send("first", { timeoutMs: 1_000 })).rejects.toMatchObject({ outcome: "not-sent" });
  request++;
  // The hung Subscribe holds other requests for 3 s.
  await send("second", { timeoutMs: 3_000 });
  expect(await texts(await reader.subscribe(billing), 1)).toEqual(["second"]);
});

scenario("sends with a short timeout join one creation", async (sim) => {
  const { cluster } = await setUp(sim);
  await cluster.createTopic(topic, { partitions: 3 });
  const app = sim.spawn({ rttMs: 300 });
  const { send } = app.modules.lazyProducer(app.connect(), {
    topic,
    dispatch: "reliable",
    partitions: 3,
    access: "exclusive",
  });
  const results = [];
  for (let i = 0; i < 8; i++) {
    results.push(
      await send("click", { timeoutMs: 700 }).then(
        () => "sent",
        ({ code }) => code,
      ),
    );
  }
  expect([results[0], ...results.slice(-4)]).toEqual(["TIMEOUT", "sent", "sent", "sent", "sent"]);
  expect(cluster.calls("CreateProducer")).toBe(3);
});

scenario.each([false, true])("a creation that nothing awaits ends with its broker (proxy: %s)", async (sim, proxy) => {
  const { cluster } = await setUp(sim, { proxy });
  const app = sim.spawn({ rttMs });
  cluster.fault({ rpc: "CreateProducer", delayMs: 5_000 });
  const { send } = app.modules.lazyProducer(app.connect(), options);
  await expect(send("order", { timeoutMs: 2_000 })).rejects.toMatchObject(failure("TIMEOUT", /not created yet/));
  await cluster.kill(0);
  await sim.sleep(3_000);
  expect(app.handles().referenced).toBe(0);
});

scenario.each([
  ["shared", true],
  ["key-shared", false],
] as const)("a consumer with keys on a %s subscription warns without ManageTopic: %s", async (sim, type, warns) => {
  const { cluster, danube } = await setUp(sim);
  cluster.fault({ rpc: "GetSubscriptionFailurePolicy", ...denied });
  const { send } = await danube.createProducer({
    ...options,
    subscriptions: [{ name: "billing", type }],
    name: "eu-p",
  });
  const orders = await danube.subscribe({ ...billing, type: "key-shared", keys: ["eu-*", "z??rich"] });
  await Promise.all([send("1", { key: "eu-1" }), send("2"), send("3", { key: "zürich" }), send("4", { key: "us-1" })]);
  await texts(orders, warns ? 4 : 3);
  expect(warningsOf(danube).includes("NOT_KEY_SHARED")).toBe(warns);
});
