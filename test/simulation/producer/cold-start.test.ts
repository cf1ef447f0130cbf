import { expect } from "vitest";
import type { ProducerOptions } from "../../../src/entries/main.ts";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// Counts the round trips until the first send of the recipe in docs/functions.md is acknowledged, including TCP
// handshakes.

const topic = "/default/feedback";
const recipe = { topic, dispatch: "reliable", subscriptions: [{ name: "support" }] } as const;
const rttMs = 100;

async function deploy(sim: Simulation, brokers: number, partitions: number | undefined) {
  const mode = brokers === 1 ? "standalone" : "cluster";
  const { cluster, danube } = await setUp(sim, { brokers, mode });
  // The topic then starts on another broker than the first seed.
  await cluster.createTopic("/default/other");
  await danube.createProducer({ ...recipe, partitions });
  const store = new Map<string, string>();

  async function coldStart(options: Partial<ProducerOptions> = {}, isCached = false): Promise<number> {
    const app = sim.spawn({ rttMs });
    const cache = app.modules.cacheIn({ get: (key) => store.get(key), put: (key, value) => store.set(key, value) });
    await using client = app.connect(isCached ? { cache } : {});
    const startedAt = sim.now();
    await app.modules.lazyProducer(client, { ...recipe, ...options }).send("feedback");
    expect(app.warnings()).toEqual([]);
    return Math.round((sim.now() - startedAt) / rttMs);
  }
  return { cluster, coldStart };
}

scenario.each([
  { brokers: 1, partitions: undefined, roundTrips: 4 },
  { brokers: 1, partitions: 3, roundTrips: 5 },
  { brokers: 3, partitions: undefined, roundTrips: 6 },
  { brokers: 3, partitions: 3, roundTrips: 7 },
])("a function starts in a fixed number of round trips: %j", async (sim, { brokers, partitions, roundTrips }) => {
  const { coldStart } = await deploy(sim, brokers, partitions);
  expect(await coldStart()).toBe(roundTrips);
  // With an empty cache, and then with a filled one.
  expect(await coldStart({}, true)).toBe(roundTrips);
  expect(await coldStart({}, true)).toBeLessThanOrEqual(roundTrips);
});

scenario.each([
  { brokers: 1, roundTrips: 4 },
  { brokers: 3, roundTrips: 6 },
])("a function that specifies its partitions: %j", async (sim, { brokers, roundTrips }) => {
  const { coldStart } = await deploy(sim, brokers, 3);
  expect(await coldStart({ partitions: 3 })).toBe(roundTrips);
});

scenario("a topic without partitions does not wait for a slow layout query", async (sim) => {
  const { cluster, coldStart } = await deploy(sim, 1, undefined);
  cluster.fault({ rpc: "TopicPartitions", delayMs: 5_000, times: Number.POSITIVE_INFINITY });
  expect(await coldStart()).toBe(4);
});

scenario("a failed layout query is repeated", async (sim) => {
  const { cluster, coldStart } = await deploy(sim, 1, 3);
  cluster.fault({ rpc: "TopicPartitions", code: 14, message: "unavailable" });
  await coldStart();
  expect([0, 1, 2].flatMap((i) => cluster.messages(`${topic}-part-${i}`))).toHaveLength(1);
});

scenario.each([
  { dispatch: undefined, roundTrips: 6 },
  { dispatch: "reliable", roundTrips: 5 },
] as const)("a producer that creates its topic registers with that call: %j", async (sim, { dispatch, roundTrips }) => {
  await setUp(sim, { brokers: 1, mode: "standalone" });
  const client = sim.spawn({ rttMs }).connect();
  const startedAt = sim.now();
  await (await client.createProducer({ topic, dispatch, subscriptions: dispatch && [] })).send("feedback");
  expect(Math.round((sim.now() - startedAt) / rttMs)).toBe(roundTrips);
});

scenario("a producer for each request reuses the owners of its partitions", async (sim) => {
  const { cluster, danube } = await setUp(sim, { brokers: 1, mode: "standalone" });
  const options = { topic, partitions: 8, dispatch: "reliable" } as const;
  await danube.createProducer(options);
  const before = cluster.calls("TopicLookup");
  await danube.createProducer(options);
  expect(cluster.calls("TopicLookup")).toBe(before);
});
