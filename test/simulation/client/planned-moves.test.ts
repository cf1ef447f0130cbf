import { expect } from "vitest";
import type { Danube } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// `orders` leaves a broker that keeps `orders-dlq`. That broker reclaims it at any later CreateProducer or Subscribe.

const topic = "/default/orders";
const rttMs = 100;
/** Together, these end an unload at every phase of a retry. */
const drainTimesMs = [200, 280, 360, 440, 520, 600, 1_000];

async function start(sim: Simulation, options: BrokerOptions = {}, partitions?: number) {
  const cluster = await sim.startCluster({ generation: "0.15", brokers: 3, ...options });
  const moving = partitions ? `${topic}-part-1` : topic;
  await cluster.createTopic(topic, { partitions });
  await cluster.createTopic(`${moving}-dlq`);
  await cluster.moveTopic(`${moving}-dlq`, 0);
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
])("a running producer does not register on a draining owner: %j %j", async (sim, options, brokerOptions) => {
  const { app, danube, sendDuringMoves } = await start(sim, brokerOptions);
  const { send } = await danube.createProducer({ topic, ...options });
  await sendDuringMoves(() => send("order"));
  expect(app.warnings()).toEqual([]);
});

// The seed decides how the retries of concurrent requests interleave.
for (let seed = 1; seed <= 30; seed++) {
  scenario.slow(
    `the requests of a Worker do not register on a draining owner (seed ${seed})`,
    async (sim) => {
      const { cluster, sendDuringMoves } = await start(sim);
      const worker = sim.startWorker({ rttMs });
      const orders = worker.modules.lazyProducer(worker.connect({ brokers: cluster.urls }), { topic });
      await sendDuringMoves(() => worker.request(() => orders.send("order")));
    },
    { seed },
  );
}

scenario.slow("functions that share a cache do not register on a draining owner", async (sim) => {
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
  const message = `Topic ${topic} is draining or closed`;
  cluster.fault({ rpc: "SendMessage", broker: 0, code: 7, message, times: Number.POSITIVE_INFINITY });
  await Promise.all([send("order"), sim.sleep(3_000).then(move)]);
  expect(cluster.messages(topic)).toMatchObject([{ broker: 1 }]);
});

const setups: Record<string, (danube: Danube) => Promise<unknown>> = {
  createProducer: (danube) => danube.createProducer({ topic }),
  subscribe: (danube) => danube.subscribe({ topic, subscription: "billing" }),
  "subscribe with from": (danube) => danube.subscribe({ topic, subscription: "billing", from: "beginning" }),
};

for (const [name, setUp] of Object.entries(setups)) {
  scenario.each([undefined, 3])(`${name} revalidates a cached owner (partitions: %s)`, async (sim, partitions) => {
    const { danube, move, expectOneOwner } = await start(sim, { generation: "0.23" }, partitions);
    await danube.createProducer({ topic });
    await move();
    await setUp(danube);
    await expectOneOwner();
  });
}

scenario.each([
  { brokers: 1, roundTrips: 2 },
  { brokers: 3, roundTrips: 3 },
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

scenario("a lost producer does not trust an owner that another producer has cached", async (sim) => {
  const { cluster, danube, move, expectOneOwner } = await start(sim);
  const [idle, busy] = [await danube.createProducer({ topic }), await danube.createProducer({ topic })];
  cluster.fault({ rpc: "SendMessage", drop: "request" });
  await busy.send("order");
  await move();
  await idle.send("order");
  await expectOneOwner();
});

scenario.each(["dead letter", "reply"])("the first %s revalidates a cached owner", async (sim, kind) => {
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
});

scenario.each([
  { generation: "0.15", role: "active" },
  { generation: "0.15", role: "standby" },
  { generation: "0.23", role: "active" },
  { generation: "0.23", role: "standby" },
])("a running consumer does not return to a cached owner: %j", async (sim, { generation, role }) => {
  const { danube, move, expectOneOwner } = await start(sim, { generation });
  const options = { topic, subscription: "billing", type: "exclusive" } as const;
  await danube.subscribe(options);
  if (role === "standby") {
    await sim.spawn().connect().subscribe(options);
  }
  await sim.sleep(20_000);
  await danube.createProducer({ topic });
  await move();
  await sim.sleep(10_000);
  await expectOneOwner();
});

scenario("a stopped consumer revalidates a cached owner when it resumes", async (sim) => {
  const { cluster, danube, move, expectOneOwner } = await start(sim);
  const orders = await danube.subscribe({ topic, subscription: "billing" });
  await cluster.publish(topic, "first");
  await orders.run(() => {}, { limit: 1 });
  await orders.stop();
  await sim.sleep(5_000);
  await danube.createProducer({ topic });
  await move();
  void orders.run(() => {});
  await expectOneOwner();
});

scenario("a checkpoint does not probe a former owner", async (sim) => {
  const { cluster, danube, move, expectOneOwner } = await start(sim, { faults: ["moved-stream-stays-open"] });
  const orders = await danube.subscribe({ topic, subscription: "billing" });
  await cluster.publish(topic, "job");
  await orders.run(
    async (_, { checkpoint }) => {
      await checkpoint(1);
      await move();
      await checkpoint(2);
    },
    { limit: 1 },
  );
  await expectOneOwner();
});

scenario("a consumer notices a move during the checks that precede its Subscribe call", async (sim) => {
  const { cluster, app, danube, move, expectOneOwner } = await start(sim);
  const options = { topic, subscription: "billing", admin: app.connectAdmin() };
  await (await danube.subscribe(options)).close();
  cluster.fault({ rpc: "Nack", delayMs: 150 });
  const nacks = cluster.calls("Nack");
  await Promise.all([danube.subscribe(options), sim.until(() => cluster.calls("Nack") > nacks).then(move)]);
  await expectOneOwner();
});
