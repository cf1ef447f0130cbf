import { createClient } from "@connectrpc/connect";
import { describe, expect } from "vitest";
import {
  DispatchStrategy,
  ProducerService,
  ConsumerRequest_SubscriptionType as Type,
} from "../../../gen/danube/danube_api_pb.ts";
import { TopicAdmin } from "../../../gen/danube_admin/danube_admin_pb.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { subscriber } from "../../support/grpc-consumers.ts";
import { connectGrpc, ownerOf } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// These tests make plain gRPC calls, because the client avoids the races.

const topic = "/default/orders";
const subscription = "s";

async function start(sim: Simulation, faults: BrokerOptions["faults"]) {
  const cluster = await sim.startCluster({ brokers: 3, faults });
  const transportTo = (broker: number) => sim.spawn().modules.createTransport(cluster.urls[broker] as string);
  const subscribe = (broker = ownerOf(cluster, topic), type: Type = Type.Exclusive) =>
    subscriber({ topic, subscription, type, over: connectGrpc(sim, cluster.urls[broker]) });

  async function publish(...texts: string[]): Promise<void> {
    for (const text of texts) {
      await cluster.publish(topic, text);
    }
  }

  async function move(broker: number): Promise<void> {
    await cluster.moveTopic(topic, broker);
    await sim.sleep(100);
  }

  return {
    cluster,
    subscribe,
    publish,
    move,
    /** Makes a query while the topic leaves `owner` and returns to it. At other times, brokers redirect the query. */
    async whileMoving(owner: number, query: () => Promise<unknown>): Promise<void> {
      cluster.setDrainMs(200);
      await Promise.all([move(owner), sim.sleep(50).then(query)]);
    },
    admin: (broker: number) => createClient(TopicAdmin, transportTo(broker)),
    /** Resolves to the broker's error message, if any. */
    createProducer: (broker: number) =>
      createClient(ProducerService, transportTo(broker))
        .createProducer({ topicName: topic, producerName: "p", dispatchStrategy: DispatchStrategy.Reliable })
        .then(() => undefined, String),
    /** Acknowledges two of three messages, moves the topic to broker 1, and returns what arrives there. */
    async receiveAfterMove(beforeMove?: () => Promise<unknown>): Promise<string[]> {
      const consumer = await subscribe();
      const first = consumer.receive();
      await publish("a", "b", "c");
      await consumer.ack(...(await first.count(3)).slice(0, 2));
      await beforeMove?.();
      await move(1);
      const second = (await subscribe()).receive();
      await publish("d", "e", "f");
      await sim.sleep(1_000);
      return second.texts();
    },
  };
}

const everything = ["c", "d", "e", "f"];

describe("early-producer-opens-second-log", () => {
  const faults = ["early-producer-opens-second-log"] as const;

  for (const [title, enabled, waitMs, expected] of [
    ["loses the backlog and skips messages after the next move", faults, 0, ["f"]],
    ["does not occur after the owner has loaded the topic", faults, 100, everything],
    ["does not occur unless it is listed", [], 0, everything],
  ] as const) {
    scenario(title, async (sim) => {
      const { cluster, createProducer, receiveAfterMove } = await start(sim, enabled);
      await createProducer(0);
      await sim.sleep(waitMs);
      expect(await createProducer(0)).toBeUndefined();
      expect(await receiveAfterMove()).toEqual(expected);
      expect(cluster.losses.flatMap((loss) => loss.messages())).toHaveLength(everything.length - expected.length);
    });
  }
});

describe("log-query-opens-stale-log", () => {
  const faults = ["log-query-opens-stale-log"] as const;
  type Query = (context: Awaited<ReturnType<typeof start>>) => Promise<unknown>;
  const inMove =
    (query: Query, owner = 0): Query =>
    (context) =>
      context.whileMoving(owner, () => query(context));
  const timeRange: Query = ({ admin }) => admin(1).getTopicTimeRange({ name: topic });

  const harmful: Record<string, Query> = {
    GetTopicTimeRange: timeRange,
    PeekMessages: ({ admin }) => admin(1).peekMessages({ topic }),
    ExplainConsumerStall: ({ admin }) => admin(1).explainConsumerStall({ topic, subscription }),
    "a seek by time": ({ admin }) =>
      admin(1).seekSubscription({ topic, subscription, toTimestampNs: 1n }).catch(String),
  };
  const harmless: Record<string, Query> = {
    "a redirected query": (context) => expect(timeRange(context)).rejects.toThrow("is served by broker 0"),
    "a query to the owner": inMove(({ admin }) => admin(0).getTopicTimeRange({ name: topic })),
    "a query to a third broker": inMove(({ admin }) => admin(2).getTopicTimeRange({ name: topic })),
    "a query before a restart": (context) => inMove(timeRange)(context).then(() => context.cluster.restart(1)),
    "a query with no message since the last move": (context) =>
      context.move(2).then(() => inMove(timeRange, 2)(context)),
    "ExplainConsumerStall without a subscription": inMove(({ admin }) => admin(1).explainConsumerStall({ topic })),
    GetSubscriptionFailurePolicy: inMove(({ admin }) => admin(1).getSubscriptionFailurePolicy({ topic, subscription })),
  };

  async function receiveAfter(sim: Simulation, query: Query, enabled: BrokerOptions["faults"] = faults) {
    const context = await start(sim, enabled);
    await context.cluster.createTopic(topic);
    return context.receiveAfterMove(() => query(context));
  }

  for (const [name, query] of Object.entries(harmful)) {
    scenario(`${name} on a later owner during a move loses messages`, async (sim) => {
      expect(await receiveAfter(sim, inMove(query))).toEqual(["f"]);
    });
  }
  for (const [name, query] of Object.entries(harmless)) {
    scenario(`${name} loses nothing`, async (sim) => {
      expect(await receiveAfter(sim, query)).toEqual(everything);
    });
  }
  scenario("does not occur unless it is listed", async (sim) => {
    expect(await receiveAfter(sim, inMove(timeRange), [])).toEqual(everything);
  });
});

scenario("any broker reports a subscription's type once a consumer has subscribed", async (sim) => {
  const { cluster, admin, subscribe } = await start(sim, []);
  const storedType = async () =>
    (await admin(1).getSubscriptionFailurePolicy({ topic, subscription })).subscriptionType;
  await cluster.createTopic(topic);
  await admin(1).setSubscriptionFailurePolicy({
    topic,
    subscription,
    failurePolicy: { deadLetterTopic: "/default/failed" },
  });
  expect(await storedType()).toBe(0);
  await subscribe(0, Type.KeyShared);
  expect(await storedType()).toBe(Type.KeyShared);
});
