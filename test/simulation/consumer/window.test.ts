import type { Interceptor } from "@connectrpc/connect";
import { expect } from "vitest";
import type { RunOptions, SubscribeOptions } from "../../../src/entries/main.ts";
import { PermissionDenied, Unavailable } from "../../../src/wire/code.ts";
import { setUp } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

const topic = "/default/jobs";
const workers = { topic, subscription: "workers" };
const windowCalls = ["GetSubscriptionDispatchConfig", "SetSubscriptionDispatchConfig"] as const;

async function setUpTopic(sim: Simulation, partitions?: number) {
  const fixture = await setUp(sim);
  const { cluster, admin } = fixture;
  await cluster.createTopic(topic, partitions ? { partitions } : {});
  return {
    ...fixture,
    window: (name = topic) => admin.subscriptions.window(name, "workers"),
    setWindow: (size: number) => admin.subscriptions.setWindow(topic, "workers", size),
  };
}

async function publish(cluster: SimulatedCluster, count: number, payload: string | Uint8Array = "job", name = topic) {
  for (let i = 0; i < count; i++) {
    await cluster.publish(name, payload, { key: `key-${i}` });
  }
}

function denyWindowCalls(cluster: SimulatedCluster): void {
  for (const rpc of windowCalls) {
    cluster.fault({ rpc, code: PermissionDenied, times: 1_000_000 });
  }
}

const countCalls = (cluster: SimulatedCluster) => windowCalls.map((rpc) => cluster.calls(rpc));

/** Replicas whose jobs take `jobMs`, and which record how many have run at the same time. */
class Fleet {
  readonly apps: Application[] = [];
  peak = 0;
  #running = 0;
  readonly #sim: Simulation;
  readonly #jobMs: number;

  constructor(sim: Simulation, jobMs: number) {
    this.#sim = sim;
    this.#jobMs = jobMs;
  }

  async add(count: number, run: RunOptions, options: Partial<SubscribeOptions> = {}): Promise<this> {
    for (let i = 0; i < count; i++) {
      const app = this.#sim.spawn();
      this.apps.push(app);
      const jobs = await app.connect().subscribe({ ...workers, ...options });
      const handle = async () => {
        this.peak = Math.max(this.peak, ++this.#running);
        await app.sleep(this.#jobMs);
        this.#running--;
      };
      void jobs.run(handle, { order: "none", ...run });
    }
    return this;
  }

  warnings(): string[] {
    return this.apps.flatMap((app) => app.warnings().map(({ code, message }) => `${code}: ${message}`));
  }
}

scenario.each<[SubscribeOptions["type"], number, number, number]>([
  ["shared", 3, 20, 63],
  ["shared", 3, 4, 31],
  ["shared", 12, 1, 31],
  ["key-shared", 2, 20, 63],
  ["exclusive", 1, 100, 127],
  ["failover", 1, 11, 31],
])("a %s subscription with %d × %d slots uses all of them", async (sim, type, replicas, concurrency, size) => {
  const { cluster, window } = await setUpTopic(sim);
  const fleet = await new Fleet(sim, 5_000).add(replicas, { concurrency }, { type });
  await publish(cluster, 150);
  await sim.sleep(4_000);
  expect([fleet.peak, await window(), fleet.warnings()]).toEqual([replicas * concurrency, size, []]);
});

scenario("the window grows for a replica that joins while the first one holds all of it", async (sim) => {
  const { cluster } = await setUpTopic(sim);
  const fleet = await new Fleet(sim, 120_000).add(1, { concurrency: 10 });
  await publish(cluster, 50);
  await sim.sleep(5_000);
  await fleet.add(1, { concurrency: 10 });
  await sim.sleep(10_000);
  expect(fleet.peak).toBe(20);
});

scenario.each<[string, RunOptions]>([
  ["a concurrency of 10", { concurrency: 10 }],
  ["the order of a partition", { concurrency: 50, order: "partition" }],
  ["the order of messages without keys", { concurrency: 50, order: "key" }],
  ["a limit of 5", { concurrency: 50, limit: 5 }],
])("the window stays as it is with %s", async (sim, _, options) => {
  const { cluster, window } = await setUpTopic(sim);
  await new Fleet(sim, 2_000).add(1, options);
  for (let i = 0; i < 60; i++) {
    await cluster.publish(topic, "job");
  }
  await sim.sleep(10_000);
  expect(await window()).toBeUndefined();
});

scenario("partitions share the slots, and one that has all the messages gets them all", async (sim) => {
  const { cluster, window } = await setUpTopic(sim, 4);
  const windows = () => Promise.all([0, 1, 2, 3].map((i) => window(`${topic}-part-${i}`)));
  const fleet = await new Fleet(sim, 5_000).add(1, { concurrency: 100 });
  await publish(cluster, 400);
  await sim.sleep(4_000);
  expect([fleet.peak, await windows()]).toEqual([100, [31, 31, 31, 31]]);
  await cluster.acknowledged(topic, "workers", 60_000);
  fleet.peak = 0;
  await publish(cluster, 150, "job", `${topic}-part-2`);
  await sim.sleep(4_000);
  expect([fleet.peak, await windows()]).toEqual([100, [31, 31, 127, 31]]);
});

scenario("a replica does not double a window that another one has just enlarged", async (sim) => {
  const { cluster, window } = await setUpTopic(sim, 3);
  const fleet = await new Fleet(sim, 5_000).add(3, { concurrency: 20 });
  cluster.fault({ rpc: "GetSubscriptionDispatchConfig", delayMs: 300, times: 1 });
  await publish(cluster, 20, "job", `${topic}-part-0`);
  await sim.sleep(4_000);
  expect([fleet.peak, await window()]).toEqual([20, 31]);
});

scenario("the option window: 10 is stored, so that replicas without it keep it", async (sim) => {
  const { danube, window } = await setUpTopic(sim);
  await danube.subscribe({ ...workers, window: 10 });
  expect(await window()).toBe(10);
});

scenario.each([
  [50, 50, 63],
  [undefined, 10, undefined],
])("slow batches with the limit %s reach %d messages", async (sim, limit, largest, size) => {
  const { cluster, app, danube, window } = await setUpTopic(sim);
  const jobs = await danube.subscribe(workers);
  await publish(cluster, 200);
  const lengths: number[] = [];
  for await (const batch of jobs.batches({ limit, signal: app.timeoutSignal(4_000) })) {
    lengths.push(batch.length);
    await app.sleep(1_000);
  }
  expect([Math.max(...lengths), await window()]).toEqual([largest, size]);
});

scenario.each<[SubscribeOptions["type"], number | undefined]>([
  ["exclusive", undefined],
  ["shared", undefined],
  ["shared", 127],
  ["key-shared", 127],
])("the window of a fast %s consumer at a distance follows only its option (%s)", async (sim, type, size) => {
  const { cluster, window } = await setUpTopic(sim);
  await publish(cluster, 1_000);
  const app = sim.spawn({ rttMs: 40 });
  const jobs = await app.connect().subscribe({ ...workers, type, from: "beginning", window: size });
  const startedAt = sim.now();
  await jobs.run(() => {}, { limit: 1_000 });
  expect([await window(), sim.now() - startedAt < 2_500, app.warnings()]).toEqual([size, size !== undefined, []]);
});

scenario.each([
  [5, 5],
  [10, 10],
  [11, 63],
  [15, 15],
  [32, 32],
  [31, 63],
  [255, 255],
])("a stored window of %d becomes %d", async (sim, stored, size) => {
  const { cluster, window, setWindow } = await setUpTopic(sim);
  await setWindow(stored);
  const fleet = await new Fleet(sim, 2_000).add(1, { concurrency: 50 });
  await publish(cluster, 100);
  await sim.sleep(10_000);
  expect([await window(), fleet.peak, fleet.warnings()]).toEqual([size, Math.min(size, 50), []]);
});

scenario.each([1, 31, 200])("the option window: %d applies from the first message, and stays", async (sim, size) => {
  const { cluster, window, setWindow } = await setUpTopic(sim);
  await setWindow(127);
  await publish(cluster, 300);
  const fleet = await new Fleet(sim, 2_000).add(1, { concurrency: 250 }, { window: size, from: "beginning" });
  await sim.sleep(10_000);
  expect([await window(), fleet.peak, fleet.warnings()]).toEqual([size, size, []]);
});

scenario("the option gives way to an operator's value, with a warning", async (sim) => {
  const { cluster, window, setWindow } = await setUpTopic(sim, 2);
  await setWindow(20);
  const fleet = await new Fleet(sim, 2_000).add(1, { concurrency: 50 }, { window: 100 });
  await publish(cluster, 200);
  await sim.sleep(10_000);
  expect(await window()).toBe(20);
  expect(fleet.warnings()).toEqual([expect.stringMatching(/^WINDOW_DIFFERS: .* of 100, .* is 20; .* --size 100/)]);
});

scenario.each([
  [undefined, [expect.stringMatching(/^WINDOW_DIFFERS: .* is larger/)]],
  [2, []],
])("without the permission, a window option of 2 is checked against the stored %s", async (sim, stored, warnings) => {
  const { cluster, setWindow } = await setUpTopic(sim);
  await (stored && setWindow(stored));
  denyWindowCalls(cluster);
  const fleet = await new Fleet(sim, 2_000).add(1, { concurrency: 50 }, { window: 2 });
  await publish(cluster, 30);
  await sim.sleep(10_000);
  expect(fleet.warnings()).toEqual(warnings);
});

scenario.each([
  [undefined, 1_000_000, 31],
  [undefined, 2_000_000, undefined],
  [2, 1_000_000, undefined],
])("%s partitions with messages of %d bytes get the window %s", async (sim, partitions, bytes, size) => {
  const { cluster, window } = await setUpTopic(sim, partitions);
  await new Fleet(sim, 60_000).add(1, { concurrency: 100 });
  await publish(cluster, 12, new Uint8Array(bytes));
  await sim.sleep(5_000);
  expect(await window()).toBe(size);
});

scenario("the smallest window for large messages grows again in the next process", async (sim) => {
  const { cluster, window, setWindow } = await setUpTopic(sim);
  await setWindow(63);
  const first = await new Fleet(sim, 3_000).add(1, { concurrency: 40 });
  await publish(cluster, 15, new Uint8Array(3_000_000));
  await sim.sleep(10_000);
  expect(await window()).toBe(11);
  first.apps[0]?.kill();
  const next = await new Fleet(sim, 3_000).add(1, { concurrency: 40 });
  await publish(cluster, 80);
  await sim.sleep(5_000);
  expect([await window(), next.peak, next.warnings()]).toEqual([63, 40, []]);
});

scenario("the window shrinks when the messages grow, and grows again later", async (sim) => {
  const { cluster, window } = await setUpTopic(sim);
  const fleet = await new Fleet(sim, 5_000).add(1, { concurrency: 100 });
  await publish(cluster, 5);
  await sim.sleep(6_000);
  expect(await window()).toBe(127);
  await publish(cluster, 36, new Uint8Array(1_000_000));
  await sim.sleep(10_000);
  await publish(cluster, 100);
  await sim.sleep(30_000);
  expect(await window()).toBe(31);
  await publish(cluster, 100);
  await sim.sleep(40_000);
  expect([await window(), fleet.warnings()]).toEqual([127, []]);
});

scenario.each<[string, number, number, number, number]>([
  ["one replica", 1, 20, 3_000, 100],
  ["short jobs", 1, 20, 200, 300],
  ["long jobs", 1, 20, 600_000, 100],
  ["three replicas", 3, 20, 3_000, 100],
])("without the permission, each replica warns once: %s", async (sim, _, replicas, concurrency, jobMs, count) => {
  const { cluster } = await setUpTopic(sim);
  denyWindowCalls(cluster);
  const fleet = await new Fleet(sim, jobMs).add(replicas, { concurrency });
  await publish(cluster, count);
  await sim.sleep(8_000);
  const warning = /^CONCURRENCY_UNUSED: .* concurrency of 20: .* ManageTopic .* subscriptions window \S+ workers/;
  expect(fleet.warnings()).toEqual(fleet.apps.map(() => expect.stringMatching(warning)));
  expect(countCalls(cluster)).toEqual([replicas, 0]);
});

scenario.each<[string, number | undefined, number, number, number, number]>([
  ["the window suffices", undefined, 1, 10, 100, 0],
  ["replicas have one slot each", undefined, 3, 1, 100, 0],
  ["there are few messages", undefined, 1, 20, 9, 0],
  ["an operator has enlarged the window", 100, 1, 50, 30, 0],
  ["replicas share an enlarged window", 100, 3, 20, 24, 0],
  ["ten jobs have trickled into an enlarged window", 100, 1, 20, 10, 500],
])("without the permission, nothing warns if %s", async (sim, _, stored, replicas, concurrency, count, pauseMs) => {
  const { cluster, setWindow } = await setUpTopic(sim);
  await (stored && setWindow(stored));
  denyWindowCalls(cluster);
  const fleet = await new Fleet(sim, 15_000).add(replicas, { concurrency });
  for (let i = 0; i < count; i++) {
    await publish(cluster, 1);
    await sim.sleep(pauseMs);
  }
  await sim.sleep(40_000);
  expect(fleet.warnings()).toEqual([]);
});

scenario("the admin option makes the calls", async (sim) => {
  const { cluster, app, admin, window } = await setUpTopic(sim);
  const ownCalls: string[] = [];
  const record: Interceptor = (next) => (request) => {
    ownCalls.push(request.method.name);
    return next(request);
  };
  const jobs = await app.connect({ interceptors: [record] }).subscribe({ ...workers, admin });
  void jobs.run(() => app.sleep(5_000), { concurrency: 20 });
  await publish(cluster, 40);
  await sim.sleep(2_000);
  expect([ownCalls.filter((name) => name.endsWith("DispatchConfig")), await window()]).toEqual([[], 31]);
});

scenario("a failed call is repeated", async (sim) => {
  const { cluster, window } = await setUpTopic(sim);
  cluster.fault({ rpc: "SetSubscriptionDispatchConfig", code: Unavailable, times: 2 });
  const fleet = await new Fleet(sim, 100).add(1, { concurrency: 20 });
  for (let i = 0; i < 20; i++) {
    await publish(cluster, 1);
    await sim.sleep(500);
  }
  expect([await window(), fleet.warnings()]).toEqual([31, []]);
});

scenario("idle, light and non-reliable subscriptions make no calls for the window", async (sim) => {
  const { cluster } = await setUpTopic(sim);
  await cluster.createTopic("/default/clicks", { dispatch: "non-reliable" });
  await new Fleet(sim, 10).add(1, { concurrency: 50 }, { subscription: "idle", topic: "/default/clicks" });
  await new Fleet(sim, 10).add(2, { concurrency: 4 });
  await sim.sleep(10_000);
  await publish(cluster, 20);
  await publish(cluster, 200, "click", "/default/clicks");
  await sim.sleep(60_000);
  // Each of the two reliable consumers makes one stall check.
  expect([...countCalls(cluster), cluster.calls("ExplainConsumerStall")]).toEqual([0, 0, 2]);
});

scenario("a consumer whose window suffices makes no further calls", async (sim) => {
  const { cluster } = await setUpTopic(sim);
  await new Fleet(sim, 10).add(1, { concurrency: 20 });
  for (let i = 0; i < 120; i++) {
    await publish(cluster, 2);
    await sim.sleep(1_000);
  }
  expect([...countCalls(cluster), cluster.calls("ExplainConsumerStall")]).toEqual([1, 1, 1]);
});

scenario("the window survives a move, and returns after the topic has been replaced", async (sim) => {
  const { cluster, admin } = await setUp(sim, { brokers: 3 });
  await cluster.createTopic(topic);
  const fleet = await new Fleet(sim, 2_000).add(1, { concurrency: 30 });
  async function measure(): Promise<number[]> {
    await sim.sleep(10_000);
    fleet.peak = 0;
    await publish(cluster, 60);
    await sim.sleep(10_000);
    return [fleet.peak, cluster.calls("SetSubscriptionDispatchConfig")];
  }
  expect(await measure()).toEqual([30, 1]);
  await admin.topics.unload(topic);
  expect(await measure()).toEqual([30, 1]);
  await admin.topics.delete(topic);
  await cluster.createTopic(topic);
  expect(await measure()).toEqual([30, 2]);
});

scenario("messages that would fill the default window do not count as a stall in a larger one", async (sim) => {
  const { cluster, app, danube, setWindow } = await setUpTopic(sim);
  await setWindow(127);
  const jobs = await danube.subscribe({ ...workers, ack: "manual" });
  void jobs.run(() => {});
  await publish(cluster, 12);
  await sim.sleep(40_000);
  expect(app.warnings()).toEqual([]);
  await publish(cluster, 120);
  await sim.sleep(40_000);
  expect(app.warnings().map(({ code }) => code)).toEqual(["ACK_MISSING"]);
});

scenario.each([2, 100])("the embedded broker's maxUnackedMessages of %d is kept", async (sim, maxUnackedMessages) => {
  const { cluster } = await setUp(sim, { maxUnackedMessages });
  await cluster.createTopic(topic);
  const fleet = await new Fleet(sim, 2_000).add(1, { concurrency: 200 });
  await publish(cluster, 200);
  await sim.sleep(5_000);
  expect(fleet.peak).toBe(maxUnackedMessages);
});

scenario("deployTopic sets a definition's window, which its consumers keep", async (sim) => {
  const { cluster, app, danube, admin } = await setUp(sim);
  const { defineTopic, deployTopic } = app.modules;
  const define = (window: number, partitions: number) =>
    defineTopic({ topic, partitions, subscriptions: [{ name: "workers", window }] });
  const deploy = async (window: number, partitions: number) =>
    (await deployTopic(danube, admin, define(window, partitions))).changes;
  const change = `set the window of subscription workers of ${topic} to 31`;
  expect(await deploy(20, 1)).toEqual([`created ${topic}`, `created subscription workers of ${topic}`]);
  expect(await deploy(31, 1)).toEqual([change]);
  expect(await deploy(31, 1)).toEqual([]);
  await deploy(31, 2);
  expect(await admin.subscriptions.window(`${topic}-part-1`, "workers")).toBe(31);
  const fleet = await new Fleet(sim, 5_000).add(1, { concurrency: 100 }, define(31, 2).consumers.workers);
  await publish(cluster, 200);
  await sim.sleep(10_000);
  expect([fleet.peak, fleet.warnings()]).toEqual([62, []]);
});

scenario("an invalid window is rejected", async (sim) => {
  const { app, danube } = await setUp(sim);
  const define = (window: number, dispatch?: "non-reliable") => () =>
    app.modules.defineTopic({ topic, dispatch, subscriptions: [{ name: "workers", window }] });
  expect(define(0)).toThrow('"subscriptions[0].window" must be');
  expect(define(20, "non-reliable")).toThrow("requires reliable dispatch");
  await expect(danube.subscribe({ ...workers, window: 10_001 })).rejects.toThrow('"window" must be');
  const create = { dispatch: "non-reliable" } as const;
  await expect(danube.subscribe({ ...workers, window: 20, create })).rejects.toThrow("requires reliable dispatch");
});
