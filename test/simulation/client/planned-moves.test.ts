import { expect } from "vitest";
import type { Danube } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const rttMs = 100;
/** Together, these end an unload at every phase of a retry. */
const drainTimesMs = [200, 280, 360, 440, 520, 600, 1_000];

async function start(sim: Simulation, options: BrokerOptions = {}, partitions?: number) {
  const cluster = await sim.startCluster({ brokers: 3, ...options });
  const moving = partitions ? `${topic}-part-1` : topic;
  await cluster.createTopic(topic, { partitions });
  await cluster.moveTopic(moving, 0);
  await sim.sleep(1_000);
  const app = sim.spawn({ rttMs });
  const move = () => cluster.moveTopic(moving, 1);

  async function expectOneOwner(): Promise<void> {
    await sim.sleep(5_000);
    expect(cluster.topics().find((state) => state.topic === moving)?.servedBy).toEqual([1]);
  }

  async function sendDuringMoves(send: () => Promise<unknown>): Promise<void> {
    for (const drainMs of drainTimesMs) {
      await cluster.moveTopic(moving, 0);
      await send();
      cluster.setDrainMs(drainMs);
      await Promise.all([move(), ...[0, 130, 260].map((ms) => sim.sleep(ms).then(send))]);
      await expectOneOwner();
    }
    expect(cluster.messages(moving)).toHaveLength(4 * drainTimesMs.length);
  }
  return { cluster, app, danube: app.connect(), move, expectOneOwner, sendDuringMoves };
}

scenario.slow.each([
  [{ order: "partition" }, {}],
  [{ order: "none" }, {}],
  [{ resend: "never" }, {}],
  [{}, { proxy: true }],
])("a running producer follows planned moves: %j %j", async (sim, options, brokerOptions) => {
  const { app, danube, sendDuringMoves } = await start(sim, brokerOptions);
  const { send } = await danube.createProducer({ topic, ...options });
  await sendDuringMoves(() => send("order"));
  expect(app.warnings()).toEqual([]);
});

scenario.slow("the requests of a Worker follow planned moves", async (sim) => {
  const { cluster, sendDuringMoves } = await start(sim);
  const worker = sim.startWorker({ rttMs });
  const orders = worker.modules.lazyProducer(worker.connect({ brokers: cluster.urls }), { topic });
  await sendDuringMoves(() => worker.request(() => orders.send("order")));
});

scenario.slow("functions that share a cache follow planned moves", async (sim) => {
  const { app, sendDuringMoves } = await start(sim);
  const store = new Map<string, string>();
  const cache = app.modules.cacheIn({ get: (key) => store.get(key), put: (key, value) => store.set(key, value) });
  await sendDuringMoves(async () => {
    await using danube = app.connect({ cache });
    await (await danube.createProducer({ topic })).send("order");
  });
});

scenario("a producer leaves a broker that drains forever once another one serves the topic", async (sim) => {
  const { cluster, danube, move } = await start(sim);
  const { send } = await danube.createProducer({ topic });
  const message = `topic ${topic} is not served by this broker any more`;
  cluster.fault({ rpc: "SendMessage", broker: 0, code: 14, message, times: Number.POSITIVE_INFINITY });
  await Promise.all([send("order"), sim.sleep(3_000).then(move)]);
  expect(cluster.messages(topic)).toMatchObject([{ broker: 1 }]);
});

const setups: Record<string, (danube: Danube) => Promise<unknown>> = {
  createProducer: (danube) => danube.createProducer({ topic }),
  subscribe: (danube) => danube.subscribe({ topic, subscription: "billing" }),
  "subscribe with from": (danube) => danube.subscribe({ topic, subscription: "billing", from: "beginning" }),
};

for (const [name, setUp] of Object.entries(setups)) {
  scenario.each([undefined, 3])(
    `${name} follows a topic whose cached owner is outdated (partitions: %s)`,
    async (sim, partitions) => {
      const { cluster, danube, move } = await start(sim, {}, partitions);
      await danube.createProducer({ topic });
      await move();
      await setUp(danube);
      const owners = danube.status().owners.filter((owner) => owner.topic === (partitions ? `${topic}-part-1` : topic));
      expect(owners).toMatchObject([{ url: cluster.urls[1] }]);
    },
  );
}

scenario.each([
  { brokers: 1, roundTrips: 2 },
  { brokers: 3, roundTrips: 2 },
])("a producer per job takes a fixed number of round trips: %j", async (sim, { brokers, roundTrips }) => {
  await (await sim.startCluster({ brokers })).createTopic(topic);
  const danube = sim.spawn({ rttMs }).connect();
  const runJob = async () => (await danube.createProducer({ topic, dispatch: "reliable" })).send("order");
  await runJob();
  const startedAt = sim.now();
  await runJob();
  expect(Math.round((sim.now() - startedAt) / rttMs)).toBe(roundTrips);
});

scenario("a producer per job on a partitioned topic takes at most five round trips", async (sim) => {
  await (await sim.startCluster({ brokers: 3 })).createTopic(topic, { partitions: 3 });
  await sim.sleep(5_000);
  const danube = sim.spawn({ rttMs }).connect();
  const runJob = async () => (await danube.createProducer({ topic, dispatch: "reliable" })).send("order");
  await runJob();
  for (let job = 0; job < 6; job++) {
    const startedAt = sim.now();
    await runJob();
    expect(Math.round((sim.now() - startedAt) / rttMs)).toBeLessThanOrEqual(5);
  }
});

scenario.each(["dead letter", "reply"])(
  "the first %s follows a topic whose cached owner is outdated",
  async (sim, kind) => {
    const { cluster, danube, move, expectOneOwner } = await start(sim);
    const source = "/default/jobs";
    await cluster.createTopic(source);
    const jobs = await danube.subscribe({ topic: source, subscription: "worker", deadLetter: topic });
    void jobs.run(
      async (job) => {
        await danube.createProducer({ topic });
        await move();
        await (kind === "reply" ? job.reply("done") : Promise.reject(new Error("failed")));
      },
      { retries: 0 },
    );
    if (kind === "reply") {
      const { request } = await sim.spawn().connect().createRequester({ topic: source, replyTopic: topic });
      request("job").catch(() => {});
    } else {
      await cluster.publish(source, "job");
    }
    await expectOneOwner();
    expect(cluster.messages(topic)).toMatchObject([{ broker: 1 }]);
  },
);
