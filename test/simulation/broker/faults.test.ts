import { describe, expect } from "vitest";
import type { BrokerFault, BrokerOptions } from "../../../src/entries/testing.ts";
import { numbered, type Stream, type Subscriber, subscriber } from "../../support/grpc-consumers.ts";
import { connectGrpc, failoverMs, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

// Tests each emulated broker bug disabled, alone, and with all other bugs. The other files of this folder,
// and test/unit/testing/consumers, cover the remaining bugs.

const topic = "/default/orders";

interface Context {
  sim: Simulation;
  cluster: SimulatedCluster;
  owner(): number;
  /** Publishes the messages sequentially. */
  publish(...texts: string[]): Promise<void>;
  /** Subscribes at the topic's owner, as soon as it is served. */
  subscribe(): Promise<Subscriber>;
  /** Moves the topic to the other broker. */
  move(): Promise<void>;
}

interface Trial {
  fault: BrokerFault;
  /** The expected result with the fault and without it. */
  with: string[];
  without: string[];
  /** Returns the result once everything expected has arrived and nothing more has followed. */
  run(context: Context, expected: string[]): Promise<string[]>;
}

/** Waits for `count` messages and one more second, then returns everything that the stream delivered. */
async function textsOf(sim: Simulation, stream: Stream, count: number): Promise<string[]> {
  await stream.count(count);
  await sim.sleep(1_000);
  return stream.texts();
}

const trials: Trial[] = [
  {
    fault: "sixth-delivery-stops-subscription",
    with: Array(6).fill("nacked"),
    without: [...Array(8).fill("nacked"), "next"],
    async run({ sim, subscribe, publish }, expected) {
      const consumer = await subscribe();
      const stream = consumer.receive();
      await publish("nacked");
      const deliveries = expected.filter((text) => text === "nacked").length;
      for (let i = 0; i < deliveries; i++) {
        const message = (await stream.count(i + 1, 120_000))[i] as Stream["messages"][number];
        await (i < 7 ? consumer.nack(message) : consumer.ack(message));
      }
      await publish("next");
      await consumer.ack(...(await stream.count(expected.length)).slice(deliveries));
      return textsOf(sim, stream, expected.length);
    },
  },
  {
    fault: "late-subscription-skips-backlog",
    with: ["0", "1", "4", "5"],
    without: ["0", "1", "2", "3"],
    async run({ subscribe, publish, move }) {
      await subscribe();
      await publish(...numbered(2));
      await move();
      await publish(...numbered(1_026, 2));
      const stream = (await subscribe()).receive();
      await stream.count(4);
      return stream.texts().slice(0, 4);
    },
  },
  {
    fault: "killed-broker-loses-log",
    with: ["after at 0"],
    without: ["before at 0", "after at 1"],
    async run({ sim, cluster, owner, subscribe, publish }, expected) {
      await (await subscribe()).receive().accepted;
      await publish("before");
      const killed = owner();
      await cluster.kill(killed);
      await sim.eventually(() => expect(owner()).toEqual(1 - killed), failoverMs + shortWaitMs);
      const stream = (await subscribe()).receive();
      await publish("after");
      const texts = await textsOf(sim, stream, expected.length);
      return texts.map((text, i) => `${text} at ${stream.messages[i]?.msgId?.topicOffset}`);
    },
  },
  {
    fault: "restart-hides-moved-log",
    with: ["0 after the restart", "before", "after"],
    without: ["2 after the restart", "before", "after"],
    async run({ sim, cluster, owner, subscribe, publish, move }) {
      await subscribe();
      await publish("before");
      await move();
      await publish("after");
      await cluster.restart(owner());
      const { length } = await textsOf(sim, (await subscribe()).receive(), 0);
      await move();
      return [`${length} after the restart`, ...(await textsOf(sim, (await subscribe()).receive(), 2))];
    },
  },
];

async function attempt(
  sim: Simulation,
  { run }: Pick<Trial, "run">,
  expected: string[],
  faults?: BrokerOptions["faults"],
) {
  const cluster = await sim.startCluster({ brokers: 2, failoverMs, faults });
  const owner = () => cluster.topics()[0]?.owner ?? 0;
  const isServed = () => cluster.topics()[0]?.servedBy.includes(owner());
  const context: Context = {
    sim,
    cluster,
    owner,
    async publish(...texts) {
      for (const text of texts) {
        await cluster.publish(topic, text);
      }
    },
    async subscribe() {
      await sim.eventually(() => expect(isServed()).toEqual(true), shortWaitMs);
      return subscriber({ topic, over: connectGrpc(sim, cluster.urls[owner()]) });
    },
    move: () => cluster.moveTopic(topic, 1 - owner()),
  };
  await cluster.createTopic(topic);
  expect(await run(context, expected)).toEqual(expected);
}

describe.each(trials)("$fault", (trial) => {
  scenario("does not occur by default", (sim) => attempt(sim, trial, trial.without));
  scenario("occurs if it is listed", (sim) => attempt(sim, trial, trial.with, [trial.fault]));
  scenario("occurs with all bugs", (sim) => attempt(sim, trial, trial.with, "0.23"));
});

describe("after a failover", () => {
  const faults = ["killed-broker-loses-log", "cursor-is-stored-late"] as const;

  /** Two messages are exported, and two more are acknowledged `waitMs` before the owner dies. Four follow the failover. */
  const failOver = (waitMs: number, closes = false): Pick<Trial, "run"> => ({
    async run({ sim, cluster, owner, subscribe, publish, move }, expected) {
      await subscribe();
      await publish(...numbered(2));
      await move();
      const consumer = await subscribe();
      await publish(...numbered(2, 2));
      await consumer.ack(...(await consumer.receive().count(4)));
      await sim.sleep(waitMs);
      if (closes) {
        await connectGrpc(sim, cluster.urls[owner()]).consumers.closeConsumer({ consumerId: consumer.id });
      }
      await cluster.kill(owner());
      await sim.sleep(failoverMs + 1_000);
      await publish(...numbered(4, 4));
      return textsOf(sim, (await subscribe()).receive(), expected.length);
    },
  });

  scenario("a cursor that was not stored repeats the exported messages", (sim) =>
    attempt(sim, failOver(5_000), ["0", "1", "4", "5", "6", "7"], faults),
  );
  scenario("a cursor that was stored after 10 s skips the start of the new log", (sim) =>
    attempt(sim, failOver(11_000), ["6", "7"], faults),
  );
  scenario("a cursor that was stored when its consumer closed skips it too", (sim) =>
    attempt(sim, failOver(0, true), ["6", "7"], faults),
  );
  scenario("without cursor-is-stored-late, nothing is repeated or skipped", (sim) =>
    attempt(sim, failOver(11_000), numbered(4, 4), ["killed-broker-loses-log"]),
  );
});

scenario.each([
  ["makes a stored cursor skip the start of the new log", ["restart-loses-log", "cursor-is-stored-late"], ["4"]],
  ["is enabled only by name", "0.23", ["2", "3", "4"]],
] as const)("restart-loses-log %s", (sim, _, faults, expected) => {
  async function run({ cluster, owner, subscribe, publish }: Context): Promise<string[]> {
    const consumer = await subscribe();
    await publish(...numbered(2));
    await consumer.ack(...(await consumer.receive().count(2)));
    await sim.sleep(11_000);
    await cluster.restart(owner());
    await publish(...numbered(3, 2));
    return textsOf(sim, (await subscribe()).receive(), expected.length);
  }
  return attempt(sim, { run }, [...expected], faults);
});

scenario.each([
  ["stops a subscription that is far behind", ["concurrent-sends-disorder-log"], 1_023, 1],
  ["spares one that reads from the cache", ["concurrent-sends-disorder-log"], 1_022, 10],
  ["is enabled only by name", "0.23", 1_023, 10],
] as const)("concurrent-sends-disorder-log %s", (sim, _, faults, laterCount, count) => {
  const later = numbered(laterCount);
  async function run({ subscribe, publish }: Context): Promise<string[]> {
    const consumer = await subscribe();
    await publish("alone");
    await Promise.all([publish("first"), publish("second")]);
    await publish(...later);
    return textsOf(sim, consumer.receive(), count);
  }
  return attempt(sim, { run }, ["alone", "first", "second", ...later].slice(0, count), faults);
});
