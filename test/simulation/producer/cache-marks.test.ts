import { expect } from "vitest";
import type { ProducerOptions } from "../../../src/entries/main.ts";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// Functions that open a client per invocation, and share only a `cacheIn` store.

const topic = "/default/clicks";
/** Not the first seed, so that a lookup needs two brokers. */
const owner = 2;

async function start(sim: Simulation, options: Partial<ProducerOptions> = {}) {
  const fixture = await setUp(sim, { brokers: 3, failoverMs: 120_000 });
  const { cluster, app } = fixture;
  await cluster.createTopic(topic, { partitions: options.partitions });
  await cluster.moveTopic(options.partitions ? `${topic}-part-0` : topic, owner);
  const store = new Map<string, string>();
  const cache = app.modules.cacheIn({ get: (key) => store.get(key), put: (key, value) => store.set(key, value) });

  async function invoke(count = 1, timeoutMs = 1_000): Promise<string[]> {
    const results = [];
    while (results.length < count) {
      await using danube = app.connect({ cache });
      const { send } = await danube.createProducer({ topic, ...options });
      results.push(
        await send("click", { timeoutMs }).then(
          () => "sent",
          ({ code, outcome }) => `${code} ${outcome}`,
        ),
      );
    }
    return results;
  }

  async function markEntry(): Promise<void> {
    cluster.fault({ rpc: "SendMessage", delayMs: 1_300 });
    expect(await invoke()).toEqual(["TIMEOUT unknown"]);
  }

  expect(await invoke()).toEqual(["sent"]);
  return { ...fixture, cache, invoke, markEntry };
}

// Depending on the distance, the limit covers the registration and the send, only the registration, or neither.
scenario.each([100, 130, 150, 170, 190, 220, 300, 400].flatMap((rttMs) => [{ rttMs }, { rttMs, partitions: 3 }]))(
  "one slow send fails at most one later invocation: %j",
  async (sim, { rttMs, ...layout }) => {
    const { app, invoke, markEntry } = await start(sim, { ...layout, route: () => 0 });
    app.link.shape({ rttMs });
    await markEntry();
    await invoke();
    expect(await invoke(5)).toEqual(Array(5).fill("sent"));
  },
);

scenario("the mark stays while the stored owner hangs", async (sim) => {
  const { cluster, invoke } = await start(sim);
  cluster.suspend(owner);
  expect(await invoke(5)).toEqual(["TIMEOUT unknown", ...Array(4).fill("TIMEOUT not-sent")]);
});

scenario.each([
  ["succeeds", 10_000, "fulfilled"],
  ["is abandoned", 150, "rejected"],
])("a registration that %s leaves no connection to an unreachable former owner", async (sim, _, timeoutMs, status) => {
  const { app, cluster, cache, markEntry } = await start(sim);
  await markEntry();
  await cluster.moveTopic(topic, 0);
  app.link.shape({ rttMs: 100 });
  app.link.hang(cluster.urls[owner]);
  const danube = app.connect({ cache });
  const { send } = await danube.createProducer({ topic });
  expect(await Promise.allSettled([send("click", { timeoutMs })])).toMatchObject([{ status }]);
  await sim.sleep(1);
  expect(danube.status().connections.map(({ url }) => url)).toEqual([cluster.urls[0]]);
});

scenario("the probe does not close a connection that the registration is opening", async (sim) => {
  const { app, cluster, cache, invoke, markEntry } = await start(sim);
  await cluster.moveTopic(topic, 0);
  await invoke(1, 10_000);
  await markEntry();
  app.link.shape({ rttMs: 100 });
  const danube = app.connect({ cache });
  const { send } = await danube.createProducer({ topic });
  await expect(send("click", { timeoutMs: 150 })).rejects.toMatchObject({ code: "TIMEOUT" });
  await sim.sleep(1);
  expect(danube.status().connections.map(({ url }) => url)).toEqual([cluster.urls[0]]);
});

scenario.each([{}, { create: false }, { subscriptions: [{ name: "billing" }] }])(
  "the entry of a topic that was recreated with partitions fails at most one invocation: %j",
  async (sim, options) => {
    const { admin, invoke } = await start(sim, options);
    await admin.topics.delete(topic);
    await sim.sleep(1_000);
    await admin.topics.create(topic, { dispatch: "reliable", partitions: 3 });
    await invoke(1, 10_000);
    expect(await invoke(2, 10_000)).toEqual(["sent", "sent"]);
  },
);

scenario("a running producer does not pass its outdated partition count to new clients", async (sim) => {
  const { app, cluster, danube, cache } = await start(sim, { partitions: 2 });
  const createProducer = () => app.connect({ cache }).createProducer({ topic });
  const { send } = await createProducer();
  await danube.createProducer({ topic, partitions: 5, grow: true });
  await sim.sleep(61_000);
  await cluster.moveTopic(`${topic}-part-0`, 0);
  await send("click");
  expect((await createProducer()).partitions).toBe(5);
});

scenario("a running producer passes the new owner of a non-partitioned topic to new clients", async (sim) => {
  const { app, cluster, cache, invoke } = await start(sim);
  const { send } = await app.connect({ cache }).createProducer({ topic });
  await sim.sleep(61_000);
  await cluster.moveTopic(topic, 0);
  await send("click");
  const lookups = cluster.calls("TopicLookup");
  expect(await invoke()).toEqual(["sent"]);
  expect(cluster.calls("TopicLookup")).toBe(lookups);
});

scenario("a new client uses a partition count that another has just discovered", async (sim) => {
  const { app, cluster, cache } = await start(sim, { partitions: 2 });
  const createProducer = () => app.connect({ cache }).createProducer({ topic });
  await createProducer();
  await sim.sleep(1_000);
  const registrations = cluster.calls("CreateProducer");
  expect((await createProducer()).partitions).toBe(2);
  expect(cluster.calls("CreateProducer")).toBe(registrations);
});
