import { expect } from "vitest";
import type { Danube, Subscription } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { ownerOf, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// Several processes share an exclusive subscription. The last to subscribe is active, and the others stay on standby
// without interrupting it.

const topic = "/default/reports";

interface Replica {
  danube: Danube;
  subscription: Subscription;
  /** The outcomes of its handlers. */
  handled: string[];
  aborted: number;
}

async function start(sim: Simulation, durationMs: number, options: BrokerOptions = {}) {
  const cluster = await sim.startCluster({ ...options });
  await cluster.createTopic(topic);
  const replicas: Replica[] = [];
  // The index of the active replica after each change.
  const owners: number[] = [];
  return {
    cluster,
    replicas,
    owners,
    async add(): Promise<Replica> {
      const index = replicas.length;
      const app = sim.spawn();
      const danube = app.connect({
        onEvent({ type }) {
          if (type === "attached" && owners.at(-1) !== index) {
            owners.push(index);
          }
        },
      });
      const subscription = await danube.subscribe({ topic, subscription: "printer", type: "exclusive" });
      const replica: Replica = { danube, subscription, handled: [], aborted: 0 };
      replicas.push(replica);
      void subscription.run(async ({ text }, { signal }) => {
        await app.sleep(durationMs, signal).catch((reason) => {
          replica.aborted++;
          throw reason;
        });
        replica.handled.push(text());
      });
      return replica;
    },
  };
}

scenario.slow("standby replicas do not interrupt a long-running handler on the active replica", async (sim) => {
  const { cluster, replicas, owners, add } = await start(sim, 12_000);
  for (let i = 0; i < 3; i++) {
    await add();
    await sim.sleep(200);
  }
  for (const text of ["0", "1"]) {
    await cluster.publish(topic, text);
  }
  await cluster.acknowledged(topic, "printer", 40_000);
  expect(replicas.map(({ handled, aborted }) => [handled, aborted])).toEqual([
    [[], 0],
    [[], 0],
    [["0", "1"], 0],
  ]);
  expect(owners.at(-1)).toBe(2);
});

scenario("a standby replica takes over when the active replica disconnects", async (sim) => {
  const { cluster, add } = await start(sim, 10);
  const before = await add();
  const last = await add();
  await sim.eventually(() => expect(before.subscription.status().partitions[0]?.state).toEqual("standby"), shortWaitMs);
  await cluster.publish(topic, "0");
  await sim.eventually(() => expect(last.handled).toEqual(["0"]), shortWaitMs);
  await last.danube.close({ timeoutMs: 0 });
  await cluster.publish(topic, "1");
  await sim.eventually(() => expect(before.handled).toEqual(["1"]), 30_000);
});

scenario("the active replica stays active when the topic moves to another broker", async (sim) => {
  const { cluster, replicas, add } = await start(sim, 15_000, { brokers: 2 });
  await add();
  const last = await add();
  await sim.eventually(
    () => expect(replicas[0]?.subscription.status().partitions[0]?.state).toEqual("standby"),
    shortWaitMs,
  );
  await cluster.publish(topic, "0");
  await sim.eventually(() => expect(last.subscription.status().received).toEqual(1), shortWaitMs);
  await cluster.moveTopic(topic, 1 - ownerOf(cluster, topic));
  await cluster.acknowledged(topic, "printer", 40_000);
  expect(replicas.map(({ handled, aborted }) => [handled, aborted])).toEqual([
    [[], 0],
    [["0"], 0],
  ]);
  expect(replicas.map(({ subscription }) => subscription.status().partitions[0]?.state)).toEqual([
    "standby",
    "attached",
  ]);
});
