import { expect } from "vitest";
import type { ConnectOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { failoverMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

// While the owner of `orders` is down, the other brokers name the owner of `orders-dlq` instead. That broker claims
// `orders` as soon as a client calls it.

const topic = "/default/orders";
const control = "/default/control";
const owner = 2;

const servedBy = (cluster: SimulatedCluster, name: string) =>
  cluster.topics().find((state) => state.topic === name)?.servedBy;

/** Lookups return the lowest broker that has a topic with a matching name. */
async function startCluster(sim: Simulation, placement: Record<string, number>, options: BrokerOptions = {}) {
  const cluster = await sim.startCluster({ brokers: 3, failoverMs, ...options });
  for (const [name, broker] of Object.entries(placement)) {
    await cluster.createTopic(name);
    await cluster.moveTopic(name, broker);
  }
  return cluster;
}

/** Each new owner differs from the broker that lookups name, which has the most topics. */
const placement = { [topic]: owner, [control]: owner, [`${topic}-dlq`]: 0, "/default/a": 0, "/default/b": 0 };

const outages: Record<string, (sim: Simulation, cluster: SimulatedCluster) => Promise<unknown>> = {
  "is killed": (_, cluster) => cluster.kill(owner),
  hangs: async (_, cluster) => cluster.suspend(owner),
  "restarts before the failover": async (sim, cluster) => {
    await cluster.kill(owner);
    void sim.sleep(20_000).then(() => cluster.restart(owner));
  },
  "restarts during the failover": async (sim, cluster) => {
    await cluster.kill(owner);
    void sim.sleep(failoverMs + 1).then(() => cluster.restart(owner));
  },
  "resumes after the failover": async (sim, cluster) => {
    cluster.suspend(owner);
    void sim.sleep(failoverMs + 500).then(() => cluster.resume(owner));
  },
};

const routes: Record<string, { proxy: boolean; options(cluster: SimulatedCluster): Partial<ConnectOptions> }> = {
  "with all seeds": { proxy: false, options: () => ({}) },
  "with one seed": { proxy: false, options: ({ urls }) => ({ brokers: urls[1] as string }) },
  "behind a proxy": { proxy: true, options: () => ({}) },
};

for (const [outage, strike] of Object.entries(outages)) {
  for (const [route, { proxy, options }] of Object.entries(routes)) {
    scenario(`a topic with a similar name fails over like any other if its owner ${outage}, ${route}`, async (sim) => {
      const cluster = await startCluster(sim, placement, { proxy });
      const connect = () => sim.spawn().connect(options(cluster));

      async function use(name: string) {
        const received = { early: [] as string[], late: [] as string[] };
        async function consume(subscription: keyof typeof received) {
          const messages = await connect().subscribe({ topic: name, subscription });
          void messages.run(({ text }) => void received[subscription].push(text()));
        }
        await consume("early");
        const early = await connect().createProducer({ topic: name, name: "early" });
        return async () => {
          const startedAt = sim.now();
          const resumed = early.send("during").then(() => sim.now() - startedAt);
          await sim.sleep(5_000);
          const [late] = await Promise.all([connect().createProducer({ topic: name, name: "late" }), consume("late")]);
          const resumedMs = await resumed;
          await sim.sleep(startedAt + 60_000 - sim.now());
          await early.send("early");
          await late.send("late");
          await sim.sleep(1_000);
          return { received, resumedMs };
        };
      }

      const [finishTopic, finishControl] = [await use(topic), await use(control)];
      await sim.sleep(2_000);
      await strike(sim, cluster);
      const [result, expected] = await Promise.all([finishTopic(), finishControl()]);

      expect(servedBy(cluster, topic)).toHaveLength(1);
      expect(result.received.early).toEqual(["during", "early", "late"]);
      expect(result.received.late.slice(-2)).toEqual(["early", "late"]);
      expect(result.resumedMs).toBeLessThan(expected.resumedMs + 3_000);
    });
  }
}

for (const proxy of [false, true]) {
  const route = proxy ? "behind a proxy" : "directly";

  scenario(`a dead-letter topic with a similar name keeps one owner when it is reached ${route}`, async (sim) => {
    const cluster = await startCluster(sim, { ...placement, "/default/jobs": 0 }, { proxy });
    const letters: string[] = [];
    const reader = await sim.spawn().connect().subscribe({ topic, subscription: "reader" });
    void reader.run(({ text }) => void letters.push(text()));
    const danube = sim.spawn().connect();
    const jobs = await danube.subscribe({ topic: "/default/jobs", subscription: "worker", deadLetter: topic });
    void jobs.run(() => Promise.reject(new Error("failed")), { retries: 0 });
    const { send } = await danube.createProducer({ topic: "/default/jobs" });

    await cluster.kill(owner);
    await send("job");
    await sim.sleep(failoverMs - 1_000);
    expect(servedBy(cluster, topic)).toEqual([]);
    await sim.sleep(30_000);
    expect(servedBy(cluster, topic)).toHaveLength(1);
    expect(cluster.messages(topic).map(({ text }) => text)).toEqual(["job"]);
  });

  scenario(`a topic with a similar name keeps its owner in a restart of all brokers, ${route}`, async (sim) => {
    const cluster = await startCluster(sim, placement, { proxy });
    const { send } = await sim.spawn().connect().createProducer({ topic });
    await Promise.all([0, 1, 2].map((broker) => cluster.kill(broker)));
    const sent = send("during");
    for (const broker of [0, 1, 2]) {
      await sim.sleep(9_000);
      await cluster.restart(broker);
    }
    await sent;
    expect(servedBy(cluster, topic)).toEqual([owner]);
  });

  for (const partitions of [12, 48]) {
    scenario(`a new topic gets ${partitions} partitions ${route} after a broker is gone for good`, async (sim) => {
      const cluster = await startCluster(sim, {}, { proxy });
      await cluster.kill(owner);
      await sim.sleep(2 * failoverMs);
      const app = sim.spawn();
      await app.connect().createProducer({ topic, partitions });
      expect(cluster.topics().map(({ servedBy }) => servedBy.length)).toEqual(Array(partitions).fill(1));
      expect(app.warnings("AMBIGUOUS_OWNER")).toEqual([]);
    });
  }
}
