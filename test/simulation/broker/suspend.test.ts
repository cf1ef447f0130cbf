import { expect } from "vitest";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";

async function suspendedOwner(sim: Simulation) {
  const cluster = await sim.startCluster({ brokers: 3, failoverMs: 30_000 });
  await cluster.createTopic(topic);
  const app = sim.spawn();
  const { send } = await app.connect().createProducer({ topic });
  const ownerOf = () => cluster.topics()[0]?.owner as number;
  const owner = ownerOf();
  cluster.suspend(owner);
  return { cluster, app, send, owner, ownerOf };
}

scenario("a suspended broker keeps its connections open, and responds when it resumes", async (sim) => {
  const { cluster, app, send, owner, ownerOf } = await suspendedOwner(sim);
  const sent = send("order");
  await sim.sleep(5_000);
  expect(cluster.messages(topic)).toEqual([]);

  cluster.resume(owner);
  await sent;
  await sim.sleep(60_000);
  expect(cluster.messages(topic)).toHaveLength(1);
  expect(ownerOf()).toBe(owner);
  expect(app.events.map(({ type }) => type)).not.toContain("disconnected");
});

scenario("the topics of a suspended broker are reassigned after failoverMs", async (sim) => {
  const { cluster, owner, ownerOf } = await suspendedOwner(sim);
  expect(await sim.until(() => ownerOf() !== owner)).toBeCloseTo(30_000, -2);

  cluster.resume(owner);
  await sim.sleep(1_000);
  expect(cluster.topics()[0]?.servedBy).toEqual([ownerOf()]);
});
