import { describe, expect, test } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../gen/danube/danube_api_pb.ts";
import type { BrokerFault, BrokerOptions } from "../../../src/entries/testing.ts";
import { resolveFaults } from "../../../src/testing/state/broker-faults.ts";
import { numbered, type Stream, type Subscriber, subscriber } from "../../support/grpc-consumers.ts";
import { connectGrpc, failoverMs, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

// Tests each emulated broker bug disabled, alone, and with all other bugs of its Danube version. The tests in
// test/unit/testing/consumers can also check some of them against real brokers.

const topic = "/default/orders";

interface Context {
  sim: Simulation;
  cluster: SimulatedCluster;
  owner(): number;
  /** Publishes the messages sequentially. */
  publish(...texts: string[]): Promise<void>;
  /** Subscribes at the topic's owner, as soon as it is served. */
  subscribe(options?: { type: Type; name: string }): Promise<Subscriber>;
  /** Moves the topic to the other broker. */
  move(): Promise<void>;
}

interface Trial {
  fault: BrokerFault;
  /** Default: 0.15.1. */
  version?: "0.17";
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

/** Publishes 300 messages while the consumer is disconnected. */
async function fallBehind({ sim, subscribe, publish }: Context, expected: string[]): Promise<string[]> {
  const consumer = await subscribe();
  const first = consumer.receive();
  await publish("first");
  await consumer.ack(...(await first.count(1)));
  first.leave();
  await sim.sleep(100);
  await publish(...numbered(300));
  const resubscribed = await subscribe();
  const stream = resubscribed.receive();
  for (let i = 0; i < expected.length; i++) {
    await resubscribed.ack(...(await stream.count(i + 1)).slice(i));
  }
  return textsOf(sim, stream, expected.length);
}

const trials: Trial[] = [
  {
    fault: "unread-stream-blocks-topic",
    with: numbered(37),
    without: numbered(60),
    async run({ sim, subscribe, publish }, expected) {
      await subscribe();
      const accepted: string[] = [];
      void (async () => {
        for (const text of numbered(60)) {
          await publish(text);
          accepted.push(text);
        }
      })();
      await sim.eventually(() => expect(accepted.length).toEqual(expected.length), shortWaitMs);
      await sim.sleep(1_000);
      return accepted;
    },
  },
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
    fault: "lag-is-lost",
    with: numbered(256, 44),
    without: numbered(300),
    run: fallBehind,
  },
  {
    fault: "lag-stops-subscription",
    version: "0.17",
    with: numbered(256),
    without: numbered(300),
    run: fallBehind,
  },
  {
    fault: "redelivery-waits-for-publish",
    with: ["older", "newest"],
    without: ["older", "newest", "older"],
    async run({ sim, subscribe, publish }, expected) {
      const consumer = await subscribe();
      const stream = consumer.receive();
      await publish("older", "newest");
      const [older, newest] = (await stream.count(2)) as [Stream["messages"][number], Stream["messages"][number]];
      await consumer.ack(newest);
      await consumer.nack(older);
      return textsOf(sim, stream, expected.length);
    },
  },
  {
    fault: "resumed-subscription-stops",
    with: ["0", "1", "2", "moved", "3", "4"],
    without: ["0", "1", "2", "3", "4", "moved"],
    async run({ sim, cluster, subscribe, publish, move }, expected) {
      const first = await subscribe();
      const before = first.receive();
      await publish("0");
      await first.ack(...(await before.count(1)));
      await move();
      const second = await subscribe();
      const stream = second.receive();
      await publish("1");
      await second.ack(...(await stream.count(1)));
      await Promise.all(["2", "3", "4"].map((text) => cluster.publish(topic, text)));
      const texts = await textsOf(sim, stream, expected.indexOf("moved") - 1);
      await second.ack(...stream.messages.slice(1));
      await move();
      const rest = (await subscribe()).receive();
      return ["0", ...texts, "moved", ...(await textsOf(sim, rest, expected.length - texts.length - 2))];
    },
  },
  {
    fault: "moved-stream-stays-open",
    with: ["CLOSE"],
    without: ["CLOSE", "end"],
    async run({ sim, subscribe, move }, expected) {
      const consumer = await subscribe();
      const stream = consumer.receive();
      await stream.accepted;
      await move();
      const health = await consumer.health();
      const end = await Promise.race([stream.ended, ...(expected.length === 1 ? [sim.sleep(1_000)] : [])]);
      return end === undefined ? [health] : [health, end];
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
    fault: "standby-never-takes-over",
    with: [],
    without: ["0", "1"],
    async run({ sim, subscribe, publish }, expected) {
      const type = Type.Failover;
      const active = await subscribe({ type, name: "active" });
      const first = active.receive();
      const standby = (await subscribe({ type, name: "standby" })).receive();
      await publish("0");
      await first.count(1);
      first.leave();
      await sim.sleep(100);
      await publish("1");
      return textsOf(sim, standby, expected.length);
    },
  },
];

async function attempt(sim: Simulation, { run, version }: Trial, expected: string[], faults?: BrokerOptions["faults"]) {
  const generation = faults ? (version ?? "0.15") : "0.23";
  const cluster = await sim.startCluster({ generation, brokers: 2, failoverMs, faults });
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
    async subscribe(overrides) {
      await sim.eventually(() => expect(isServed()).toEqual(true), shortWaitMs);
      return subscriber({ topic, over: connectGrpc(sim, cluster.urls[owner()]), ...overrides });
    },
    move: () => cluster.moveTopic(topic, 1 - owner()),
  };
  await cluster.createTopic(topic);
  expect(await run(context, expected)).toEqual(expected);
}

describe.each(trials)("$fault", (trial) => {
  scenario("does not occur by default", (sim) => attempt(sim, trial, trial.without));
  scenario("occurs if it is listed", (sim) => attempt(sim, trial, trial.with, [trial.fault]));
  scenario("occurs with all bugs of its version", (sim) => attempt(sim, trial, trial.with, trial.version ?? "0.15.1"));
});

test("covers the bugs of Danube 0.15.1", () => {
  // Two more are in redelivery.test.ts and test/unit/testing/consumers/cursors.test.ts.
  expect(resolveFaults("0.15.1", "0.19").size).toBe(trials.filter(({ version }) => !version).length + 2);
});
