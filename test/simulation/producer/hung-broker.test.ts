import { expect } from "vitest";
import { denied, ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// Callers that wait for less than the attempt timeout, so that no call reveals that their broker hangs.

const topic = "/default/orders";
const clusterOptions = { brokers: 3, failoverMs: 5_000 };

/** Repeats `send` until it succeeds. */
const recovers = (sim: Simulation, send: () => Promise<unknown>) => sim.eventually(send, 20_000);

/** A store that, like Workers KV, may keep returning an outdated value. */
function createStore(isStale = false) {
  const values = new Map<string, string>();
  return {
    get: (key: string) => values.get(key),
    put: (key: string, value: string) => (isStale && values.has(key)) || values.set(key, value),
  };
}

scenario.each([1_000, 2_000])("a producer with a signal of %i ms moves on after the failover hold", async (sim, ms) => {
  const { cluster, app, danube } = await setUp(sim, clusterOptions);
  const { send } = await danube.createProducer({ topic });
  cluster.suspend(ownerOf(cluster, topic));
  await recovers(sim, () => send("order", { signal: app.timeoutSignal(ms) }));
  const heldMs = sim.now() - (app.events.find(({ type }) => type === "recovered")?.at ?? Number.NaN);
  expect(heldMs).toBeGreaterThanOrEqual(2_990);
  expect(heldMs).toBeLessThan(3_100);
});

scenario("overlapping sends with signals move on, although each is in flight only briefly", async (sim) => {
  const { cluster, app, danube } = await setUp(sim, clusterOptions);
  const { send } = await danube.createProducer({ topic });
  cluster.suspend(ownerOf(cluster, topic));
  for (let i = 0; i < 200; i++) {
    send("order", { signal: app.timeoutSignal(2_000) }).catch(() => {});
    await sim.sleep(100);
  }
  expect(cluster.messages(topic).length).toBeGreaterThan(20);
});

scenario("a send that times out is counted once, even if the owner-lost listener aborts it", async (sim) => {
  const { cluster, app } = await setUp(sim, clusterOptions);
  const controller = new AbortController();
  const onEvent = ({ type }: { type: string }) => type === "owner-lost" && controller.abort();
  const danube = app.connect({ brokers: cluster.urls, attemptTimeoutMs: 2_000, onEvent });
  const { send } = await danube.createProducer({ topic });
  cluster.suspend(ownerOf(cluster, topic));
  let failed = 0;
  for (; !controller.signal.aborted; failed++) {
    await expect(send("order", { timeoutMs: 500, signal: controller.signal })).rejects.toThrow();
  }
  expect(danube.status().producers).toMatchObject([{ queuedMessages: 0, queuedBytes: 0, failed }]);
});

scenario.each([
  ["quick cancellations", 50, false],
  ["slow cancellations between acknowledgements", 1_200, true],
])("%s cause no recovery", async (sim, _, abortMs, isAcknowledged) => {
  const { cluster, app, danube } = await setUp(sim, clusterOptions);
  const { send } = await danube.createProducer({ topic });
  await sim.sleep(5_000);
  const activity = () => [app.events.length, cluster.calls("TopicLookup"), cluster.calls("CreateProducer")];
  const before = activity();
  for (let i = 0; i < 15; i++) {
    cluster.fault({ rpc: "SendMessage", delayMs: abortMs + 50 });
    await expect(send("order", { signal: app.timeoutSignal(abortMs) })).rejects.toMatchObject({ code: "CANCELED" });
    await (isAcknowledged ? send("order") : sim.sleep(1_000));
  }
  expect(activity()).toEqual(before);
  expect(danube.status().producers[0]?.recovering).toEqual([]);
});

scenario.each([5, 500_000])("a Worker does not reload a dead cache entry (%i-byte messages)", async (sim, bytes) => {
  const { cluster } = await setUp(sim, clusterOptions);
  const worker = sim.startWorker();
  const danube = worker.connect({ brokers: cluster.urls, cache: worker.modules.cacheIn(createStore(true)) });
  const { send } = worker.modules.lazyProducer(danube, { topic, sendTimeoutMs: 2_000 });
  const publish = () => worker.request(() => send(new Uint8Array(bytes)));
  await recovers(sim, publish);
  cluster.suspend(ownerOf(cluster, topic));
  await recovers(sim, publish);
  await publish();
  expect(cluster.messages(topic)).toHaveLength(3);
});

scenario.each([
  [0, 2_000],
  [1, 1_500],
])(
  "a client per request stops using the cache entry of hung broker %i (timeout: %i ms)",
  async (sim, owner, timeoutMs) => {
    const { cluster } = await setUp(sim, clusterOptions);
    await cluster.createTopic(topic);
    await cluster.moveTopic(topic, owner);
    const worker = sim.startWorker();
    const cache = worker.modules.cacheIn(createStore());
    const publish = () =>
      worker.request(async () => {
        await using danube = worker.connect({ brokers: cluster.urls, cache });
        await worker.modules.lazyProducer(danube, { topic }).send("order", { timeoutMs });
      });
    await recovers(sim, publish);
    cluster.suspend(ownerOf(cluster, topic));
    await recovers(sim, publish);
    expect(cluster.messages(topic)).toHaveLength(2);
  },
);

scenario.slow.each(["isolate", "request"])(
  "a client per %s keeps using the other partitions until the failover",
  async (sim, scope) => {
    const { cluster } = await setUp(sim, { brokers: 3, failoverMs: 120_000 });
    const worker = sim.startWorker();
    const options = { brokers: cluster.urls, cache: worker.modules.cacheIn(createStore()) };
    const shared = scope === "isolate" ? worker.connect(options) : undefined;
    const publish = (i: number) =>
      worker.request(() => {
        const settings = { topic, partitions: 3, route: () => i % 3, sendTimeoutMs: 2_000 };
        return worker.modules.lazyProducer(shared ?? worker.connect(options), settings).send("order");
      });
    await publish(0);
    cluster.suspend(ownerOf(cluster, `${topic}-part-0`));
    let failed = 0;
    for (let i = 0; i < 45; i++) {
      await publish(i).catch(() => failed++);
    }
    expect(failed).toBe(15);
  },
);

scenario("canceling a backlog that is advancing does not change the cache", async (sim) => {
  const { app } = await setUp(sim);
  app.link.shape({ rttMs: 20 });
  let writes = 0;
  const cache = app.modules.cacheIn({ get: () => undefined, put: () => writes++ });
  const { send } = await app.connect({ cache }).createProducer({ topic });
  const signal = app.timeoutSignal(1_510);
  await Promise.allSettled(Array.from({ length: 200 }, () => send("order", { signal })));
  expect(writes).toBe(1);
});

// Without `subscriptions`, a cached producer needs no broker until its first send.
scenario.each([{ createTimeoutMs: 100 }, { subscriptions: [{ name: "billing" }] }])(
  "a marked cache entry keeps the failover hold: %j",
  async (sim, options) => {
    const { cluster, app } = await setUp(sim, clusterOptions);
    // With the list, the producer would not have to wait for consumers.
    cluster.fault({ rpc: "ListSubscriptions", ...denied });
    const cache = app.modules.cacheIn(createStore());
    const first = await app.connect({ cache }).createProducer({ topic, ...options, createTimeoutMs: 10_000 });
    const owner = ownerOf(cluster, topic);
    cluster.suspend(owner);
    await expect(first.send("unanswered", { timeoutMs: 1_000 })).rejects.toMatchObject({ code: "TIMEOUT" });
    await cluster.kill(owner);
    const { send } = await app.connect({ cache }).createProducer({ topic, ...options });
    await send("order");
    const foundAt = app.events.findLast(({ type }) => type === "owner-found")?.at ?? Number.NaN;
    expect(sim.now() - foundAt).toBeGreaterThanOrEqual(2_990);
  },
);
