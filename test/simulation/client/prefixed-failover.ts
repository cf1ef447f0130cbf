import { expect } from "vitest";
import type { ConnectOptions } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { failoverMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

// While the owner of `orders` is down, the other brokers name the owner of `orders-dlq` instead. That broker claims
// `orders` as soon as a client calls it.

export const topic = "/default/orders";
const control = "/default/control";
export const owner = 2;

export const servedBy = (cluster: SimulatedCluster, name: string): readonly number[] | undefined =>
  cluster.topics().find((state) => state.topic === name)?.servedBy;

/** Lookups return the lowest broker that has a topic with a matching name. */
export async function startCluster(
  sim: Simulation,
  placement: Record<string, number>,
  options: BrokerOptions = {},
): Promise<SimulatedCluster> {
  const cluster = await sim.startCluster({ generation: "0.15", brokers: 3, failoverMs, ...options });
  for (const [name, broker] of Object.entries(placement)) {
    await cluster.createTopic(name);
    await cluster.moveTopic(name, broker);
  }
  return cluster;
}

/** Each new owner differs from the broker that lookups name, which has the most topics. */
export const placement: Record<string, number> = {
  [topic]: owner,
  [control]: owner,
  [`${topic}-dlq`]: 0,
  "/default/a": 0,
  "/default/b": 0,
};

type Outage = (sim: Simulation, cluster: SimulatedCluster) => Promise<unknown>;
type Route = { proxy: boolean; options(cluster: SimulatedCluster): Partial<ConnectOptions> };

export const outages: Record<string, Outage> = {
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

export const routes: Record<string, Route> = {
  "with all seeds": { proxy: false, options: () => ({}) },
  "with one seed": { proxy: false, options: ({ urls }) => ({ brokers: urls[1] as string }) },
  "behind a proxy": { proxy: true, options: () => ({}) },
};

export function testFailover(outage: string, route: string): void {
  const strike = outages[outage] as Outage;
  const { proxy, options } = routes[route] as Route;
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
