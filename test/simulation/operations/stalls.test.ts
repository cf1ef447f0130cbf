import { describe, expect } from "vitest";
import { ownerOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";
import { startExample } from "./example.ts";
import { topic } from "./service.ts";

describe("examples/service, after a move and a restart of the new owner", () => {
  const partition = `${topic}-part-0`;

  async function start(sim: Simulation) {
    const cluster = await sim.startCluster({ faults: "0.23", brokers: 3, namespaces: ["store"] });
    const publish = (id: string) => cluster.publish(partition, JSON.stringify({ id, customer: "ada", total: 1 }));
    await cluster.createTopic(topic, { partitions: 3 });
    const operator = sim.spawn();
    await operator.connect().createProducer({ topic, subscriptions: [{ name: "billing" }] });
    await publish("before");
    const owner = (ownerOf(cluster, partition) + 1) % 3;
    await cluster.moveTopic(partition, owner);
    await sim.sleep(1_000);
    await cluster.restart(owner);

    const app = sim.spawn();
    const billed: string[] = [];
    startExample(app, {
      env: { DANUBE_URL: cluster.urls.join() },
      database: {
        saveInvoice: async (_, { id }) => void billed.push(id),
        saveDeadLetter: async () => {},
        isDatabaseDown: () => false,
      },
      readTokenFile: () => "",
      connect: (options) => app.connect(options),
    });
    return { cluster, app, billed, publish, hasMoved: () => ownerOf(cluster, partition) !== owner };
  }

  scenario("unloads the partition only after its next order, and bills its backlog", async (sim) => {
    const { billed, publish, hasMoved } = await start(sim);
    await sim.sleep(120_000);
    expect([billed, hasMoved()]).toEqual([[], false]);
    await publish("after");
    await sim.until(() => billed.length === 2, 30_000);
    expect([billed, hasMoved()]).toEqual([["before", "after"], true]);
  });

  scenario("logs an unload that fails, and repeats it once a minute", async (sim) => {
    const { cluster, app, billed, publish } = await start(sim);
    cluster.fault({ rpc: "UnloadTopic", code: 9, message: "refused" });
    await sim.sleep(1_000);
    await publish("after");
    await sim.until(() => app.output.some((line) => line.startsWith(`${partition} was not unloaded`)), 30_000);
    await sim.sleep(55_000);
    expect(billed).toEqual([]);
    await sim.until(() => billed.length === 2, 15_000);
  });
});
