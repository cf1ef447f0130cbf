import { describe, expect } from "vitest";
import { setUp, shortWaitMs, warningsOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";

describe("a call that is creating a topic", () => {
  scenario.each([
    ["an abort", "CANCELED"],
    ["close()", "CLOSED"],
    ["createTimeoutMs", "TIMEOUT"],
    ["attemptTimeoutMs", "TIMEOUT"],
  ])("is not reset by %s", async (sim, cause, code) => {
    const { app, cluster } = await setUp(sim, { brokers: 3, faults: ["canceled-creation-orphans-topic"] });
    const danube = app.connect(
      cause === "attemptTimeoutMs" ? { attemptTimeoutMs: 100, backoff: () => shortWaitMs } : {},
    );
    await danube.ready();
    // The broker writes the topic's metadata for 10 ms, from 95 ms after it has received the call.
    cluster.fault({ rpc: "CreateProducer", delayMs: 95, times: 1 });
    const controller = new AbortController();
    const createTimeoutMs = { createTimeoutMs: 100, attemptTimeoutMs: 200 }[cause as string];
    const creating = danube.createProducer({ topic, partitions: 1, signal: controller.signal, createTimeoutMs });
    const failure = creating.catch((error) => ({ code: error.code, at: sim.now() }));
    await sim.sleep(100);
    const disruptedAt = sim.now();
    if (cause === "an abort") {
      controller.abort();
    } else if (cause === "close()") {
      await danube.close();
    }
    expect(await failure).toEqual({ code, at: code === "TIMEOUT" ? expect.any(Number) : disruptedAt });
    await sim.sleep(1_000);
    expect(cluster.topics()).toMatchObject([{ servedBy: [expect.any(Number)] }]);
  });
});

scenario.each(["createProducer", "admin"])("close() waits for the CreateTopic call of %s", async (sim, caller) => {
  const { cluster, danube, admin } = await setUp(sim);
  cluster.fault({ rpc: "CreateTopic", delayMs: 500 });
  const intent = "task_queue";
  const creating =
    caller === "admin" ? admin.topics.create(topic, { intent }) : danube.createProducer({ topic, create: { intent } });
  const failure = creating.catch((error) => ({ code: error.code, at: sim.now() }));
  await sim.sleep(100);
  const closedAt = sim.now();
  await (caller === "admin" ? admin : danube).close();
  expect(await failure).toEqual({ code: "CLOSED", at: closedAt });
  expect(cluster.topics()).toMatchObject([{ topic }]);
});

scenario.each([
  [undefined, 5_000],
  [300, 300],
])("close({ timeoutMs: %s }) waits %i ms for a creation that hangs", async (sim, timeoutMs, expectedMs) => {
  const { app, cluster, danube } = await setUp(sim);
  cluster.fault({ rpc: "CreateProducer", delayMs: 60_000 });
  danube.createProducer({ topic }).catch(() => {});
  await sim.sleep(100);
  const startedAt = sim.now();
  await danube.close({ timeoutMs });
  expect(sim.now() - startedAt).toBeCloseTo(expectedMs, -1);
  await sim.sleep(10);
  expect(app.handles().open).toBe(0);
});

scenario("does not start to create a topic after an abort", async (sim) => {
  const { app, cluster, danube } = await setUp(sim);
  cluster.fault({ rpc: "TopicPartitions", delayMs: 200, times: 2 });
  await expect(danube.createProducer({ topic, signal: app.timeoutSignal(300) })).rejects.toThrow("aborted");
  await sim.sleep(1_000);
  expect(cluster.topics()).toEqual([]);
});

describe("a topic that its owner has not loaded yet", () => {
  async function assigned(sim: Simulation, loadMs: number) {
    const fixture = await setUp(sim, { brokers: 3, loadMs });
    await fixture.admin.topics.create(topic, { dispatch: "reliable" });
    return fixture;
  }

  scenario.each(["CreateProducer", "Subscribe"])("receives no %s call until it is loaded", async (sim, rpc) => {
    const { cluster, danube } = await assigned(sim, 1_000);
    const opening =
      rpc === "Subscribe" ? danube.subscribe({ topic, subscription: "s" }) : danube.createProducer({ topic });
    await sim.sleep(900);
    expect(cluster.calls(rpc)).toBe(0);
    await opening;
    expect(warningsOf(danube)).toEqual([]);
  });

  scenario("is not loaded by the client that has created it", async (sim) => {
    const { cluster, danube } = await setUp(sim, { brokers: 3, loadMs: 500 });
    const creating = danube.createProducer({ topic });
    await sim.sleep(490);
    expect(cluster.topics()).toMatchObject([{ servedBy: [] }]);
    await creating;
  });
});

scenario.each(["CreateProducer", "Subscribe"])(
  "close() waits only once for subscriptions if %s hangs",
  async (sim, rpc) => {
    const { cluster, danube } = await setUp(sim);
    cluster.fault({ rpc, delayMs: 60_000, times: 100 });
    danube.createProducer({ topic, subscriptions: [{ name: "billing" }] }).catch(() => {});
    await sim.sleep(100);
    const startedAt = sim.now();
    await danube.close();
    expect(sim.now() - startedAt).toBeLessThan(5_050);
  },
);

scenario.each([
  [14, "Unable to find the namespace default"],
  [7, "no binding grants Produce"],
  [5, "Unable to find the topic"],
  [8, "too many requests"],
])("a creation that was rejected with status %i does not grow an operator's topic", async (sim, code, message) => {
  const { cluster, danube } = await setUp(sim);
  const removeFault = cluster.fault({ rpc: "CreateProducer", code, message, times: 1_000 });
  const options = { topic, partitions: 4, dispatch: "reliable" } as const;
  await expect(danube.createProducer(options)).rejects.toThrow(message);
  await sim.sleep(100);
  removeFault();
  await cluster.createTopic(topic, { partitions: 2 });
  await expect(danube.createProducer(options)).rejects.toMatchObject({ code: "TOPIC_CONFLICT" });
  expect(cluster.topics()).toHaveLength(2);
});

scenario("a creation with an intent waits for the last partition, which fixes the count", async (sim) => {
  const { cluster, danube } = await setUp(sim);
  cluster.fault({ rpc: "CreateTopic", delayMs: 3_000, times: 1 });
  const options = { topic, partitions: 3, create: { intent: "task_queue" } } as const;
  const first = danube.createProducer(options);
  await sim.sleep(500);
  const producers = await Promise.all([first, sim.spawn().connect().createProducer(options)]);
  expect(producers.map(({ partitions }) => partitions)).toEqual([3, 3]);
});

scenario("the consumers of a client create 20 topics at a time", async (sim) => {
  const { cluster, danube } = await setUp(sim, { brokers: 3 });
  cluster.fault({ rpc: "CreateProducer", delayMs: 1_000, times: Number.POSITIVE_INFINITY });
  const subscribing = Array.from({ length: 50 }, (_, i) =>
    danube.subscribe({ topic: `/default/t${i}-orders`, subscription: "billing", create: { dispatch: "reliable" } }),
  );
  await sim.sleep(1_500);
  expect(cluster.topics()).toHaveLength(20);
  await Promise.all(subscribing);
  expect(cluster.topics()).toHaveLength(50);
});
