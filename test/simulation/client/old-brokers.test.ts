import { describe, expect } from "vitest";
import type { Danube } from "../../../src/entries/main.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const rttMs = 100;
const always = { rpc: "CloseConsumer", times: Number.POSITIVE_INFINITY } as const;
const old = { ...always, code: 12, message: "" };
const refusal = {
  code: "UNSUPPORTED",
  retryable: false,
  message: expect.stringMatching(/upgrade the broker to Danube 0\.23.*1a838a7b.*proxy/),
};

async function start(sim: Simulation, brokers = 1) {
  const cluster = await sim.startCluster({ brokers });
  await cluster.createTopic(topic);
  await sim.sleep(1_000);
  const app = sim.spawn({ rttMs });
  return { cluster, app, danube: app.connect() };
}

async function publish(danube: Danube): Promise<void> {
  await (await danube.createProducer({ topic })).send("order");
}

describe("an old broker", () => {
  const missing = "/default/missing";
  const operations: Record<string, (danube: Danube) => Promise<unknown>> = {
    ready: (danube) => danube.ready(),
    "a producer": publish,
    "a producer of a new topic": (danube) => danube.createProducer({ topic: missing, partitions: 2 }),
    "a consumer": (danube) => danube.subscribe({ topic, subscription: "billing" }),
    "a consumer of a missing topic": (danube) => danube.subscribe({ topic: missing, subscription: "billing" }),
    "a requester": (danube) => danube.createRequester({ topic }),
  };

  scenario.each(Object.keys(operations))("fails %s without a write or a retry", async (sim, name) => {
    const { cluster, danube } = await start(sim);
    cluster.fault(old);
    await expect(operations[name]?.(danube)).rejects.toMatchObject(refusal);
    expect([cluster.calls("CreateProducer"), cluster.calls("Subscribe")]).toEqual([0, 0]);
    expect(danube.status().counters.retries).toBe(0);
  });

  scenario("fails a lazy producer's message as not sent", async (sim) => {
    const { cluster, app, danube } = await start(sim);
    cluster.fault(old);
    const sending = app.modules.lazyProducer(danube, { topic }).send("order");
    await expect(sending).rejects.toMatchObject({ ...refusal, outcome: "not-sent" });
  });

  scenario("is refused if it responds to the check after the lookup", async (sim) => {
    const { cluster, danube } = await start(sim);
    cluster.fault({ ...old, delayMs: 200 });
    await expect(publish(danube)).rejects.toMatchObject(refusal);
  });

  scenario("works once it has been upgraded", async (sim) => {
    const { cluster, danube } = await start(sim);
    const upgrade = cluster.fault(old);
    await expect(publish(danube)).rejects.toMatchObject(refusal);
    upgrade();
    await publish(danube);
    expect(cluster.messages(topic)).toHaveLength(1);
  });

  scenario("gets no message after a topic has moved there from a current one", async (sim) => {
    const { cluster, app } = await start(sim, 2);
    await cluster.moveTopic(topic, 0);
    cluster.fault({ ...old, broker: 1 });
    const { send } = await app.connect({ brokers: cluster.urls.slice(0, 1) }).createProducer({ topic });
    await send("before");
    await cluster.moveTopic(topic, 1);
    await expect(send("after")).rejects.toMatchObject(refusal);
    expect(cluster.calls("CreateProducer", 1)).toBe(0);
  });
});

describe("a current broker", () => {
  async function roundTrips(sim: Simulation, danube: Danube): Promise<number> {
    const startedAt = sim.now();
    await publish(danube);
    return (sim.now() - startedAt) / rttMs;
  }

  scenario("is checked without an additional round trip", async (sim) => {
    const { cluster, danube } = await start(sim);
    // On a reliable topic, the first producer would also check the cursors.
    await sim.spawn().connectAdmin().topics.delete(topic);
    await cluster.createTopic(topic, { dispatch: "non-reliable" });
    await sim.sleep(1_000);
    const first = await roundTrips(sim, danube);
    await sim.sleep(2_000);
    // The first one also opens the connection.
    expect(Math.round(first - (await roundTrips(sim, danube)))).toBeLessThanOrEqual(1);
  });

  scenario.each([
    ["is denied", { code: 7, message: "RBAC: access denied" }],
    ["is unavailable", { code: 14, message: "upstream connect error" }],
    ["fails", { code: 13, message: "internal" }],
    ["hangs", { delayMs: 600_000 }],
  ])("is used if the check %s, which is repeated only after a minute", async (sim, _, fault) => {
    const { cluster, app, danube } = await start(sim);
    cluster.fault({ ...always, ...fault });
    expect(await roundTrips(sim, danube)).toBeLessThan(12);
    await sim.sleep(30_000);
    await publish(danube);
    expect([cluster.calls("CloseConsumer"), app.warnings()]).toEqual([1, []]);
    await sim.sleep(31_000);
    await publish(danube);
    expect([cluster.calls("CloseConsumer"), danube.status().counters.disconnected]).toEqual([2, 0]);
  });

  scenario("is checked once for all partitions and requests of a Worker", async (sim) => {
    const { cluster } = await start(sim);
    const worker = sim.startWorker({ rttMs });
    const danube = worker.connect({ brokers: cluster.urls });
    for (const name of ["a", "b"]) {
      await worker.request(() => danube.createProducer({ topic: name, partitions: 8 }));
      await sim.sleep(120_000);
    }
    expect(cluster.calls("CloseConsumer")).toBe(1);
  });
});

describe("a cached producer", () => {
  /** Fills a store, and returns a function that publishes with a new client. */
  async function startCached(sim: Simulation, { isChecked }: { isChecked: boolean }) {
    const { cluster, app } = await start(sim);
    const store = new Map<string, string>();
    const cache = app.modules.cacheIn({ get: (key) => store.get(key), put: (key, value) => store.set(key, value) });
    const invoke = () => publish(app.connect({ cache }));
    await invoke();
    for (const [key, value] of isChecked ? [] : store) {
      store.set(key, JSON.stringify(JSON.parse(value).slice(0, 5)));
    }
    return { cluster, invoke };
  }

  scenario.each([true, false])("checks its broker at most once (checked entry: %s)", async (sim, isChecked) => {
    const { cluster, invoke } = await startCached(sim, { isChecked });
    const lookups = cluster.calls("TopicLookup");
    await invoke();
    await invoke();
    expect([cluster.calls("CloseConsumer"), cluster.calls("TopicLookup")]).toEqual([isChecked ? 1 : 2, lookups]);
  });

  scenario("does not publish to an old broker", async (sim) => {
    const { cluster, invoke } = await startCached(sim, { isChecked: false });
    cluster.fault(old);
    await expect(invoke()).rejects.toMatchObject(refusal);
    await expect(invoke()).rejects.toMatchObject(refusal);
    expect(cluster.messages(topic)).toHaveLength(1);
  });
});
