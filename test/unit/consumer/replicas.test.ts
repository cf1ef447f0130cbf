import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { connect, type Danube, type Subscription } from "../../../src/entries/main.ts";
import type { BrokerGeneration, BrokerOptions } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { eventually } from "../testing/consumers/world.ts";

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

async function start(generation: BrokerGeneration, takesMs: number, options: BrokerOptions = {}) {
  const broker = await startBroker({ generation, ...options });
  await broker.createTopic(topic);
  const replicas: Replica[] = [];
  // The index of the active replica after each change.
  const owners: number[] = [];
  return {
    broker,
    replicas,
    owners,
    async add(): Promise<Replica> {
      const index = replicas.length;
      const danube = connect({
        brokers: broker.urls,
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
        await sleep(takesMs, undefined, { signal }).catch((reason) => {
          replica.aborted++;
          throw reason;
        });
        replica.handled.push(text());
      });
      return replica;
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(replicas.map(({ danube }) => danube.close({ timeoutMs: 0 })));
      await broker.close();
    },
  };
}

const generations = ["0.15", "0.17"] as const;

test.concurrent.each(generations)(
  "standby replicas do not interrupt a long-running handler on the active replica (Danube %s)",
  async (generation) => {
    await using world = await start(generation, 12_000);
    const { broker, replicas, owners, add } = world;
    for (let i = 0; i < 3; i++) {
      await add();
      await sleep(200);
    }
    for (const text of ["0", "1"]) {
      await broker.publish(topic, text);
    }
    await broker.acknowledged(topic, "printer", 40_000);
    expect(replicas.map(({ handled, aborted }) => [handled, aborted])).toEqual([
      [[], 0],
      [[], 0],
      [["0", "1"], 0],
    ]);
    expect(owners.at(-1)).toBe(2);
  },
  60_000,
);

test.concurrent.each(generations)(
  "a standby replica takes over when the active replica disconnects (Danube %s)",
  async (generation) => {
    await using world = await start(generation, 10);
    const { broker, add } = world;
    const before = await add();
    const last = await add();
    await eventually(() => before.subscription.status().partitions[0]?.state, "standby");
    await broker.publish(topic, "0");
    await eventually(() => last.handled, ["0"]);
    await last.danube.close({ timeoutMs: 0 });
    await broker.publish(topic, "1");
    await eventually(() => before.handled, ["1"], 30_000);
  },
  60_000,
);

test.concurrent.each(generations)(
  "the active replica stays active when the topic moves to another broker (Danube %s)",
  async (generation) => {
    await using world = await start(generation, 15_000, { brokers: 2 });
    const { broker, replicas, add } = world;
    await add();
    const last = await add();
    await eventually(() => replicas[0]?.subscription.status().partitions[0]?.state, "standby");
    await broker.publish(topic, "0");
    await eventually(() => last.subscription.status().received, 1);
    await broker.moveTopic(topic, 1 - (broker.topics()[0]?.owner ?? 0));
    await broker.acknowledged(topic, "printer", 40_000);
    expect(replicas.map(({ handled, aborted }) => [handled, aborted])).toEqual([
      [[], 0],
      [["0"], 0],
    ]);
    expect(replicas.map(({ subscription }) => subscription.status().partitions[0]?.state)).toEqual([
      "standby",
      "attached",
    ]);
  },
  60_000,
);
