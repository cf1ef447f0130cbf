import type { SubscribeOptions } from "@danube-messaging/client";
import { codeOf, equal } from "../assert.ts";
import type { Case, CaseContext } from "../fixture.ts";
import { gather, numbered, take } from "./collect.ts";

const partitions = 3;

async function partitioned({ connect, topic, subscription }: CaseContext, label: string) {
  const danube = connect();
  const { send } = await danube.createProducer({ topic: topic(label), partitions });
  return {
    subscribe: (name: string, options: Partial<SubscribeOptions>) =>
      danube.subscribe({ topic: topic(label), subscription: subscription(name), ...options }),
    async sendAll(texts: readonly string[]) {
      for (const text of texts) {
        await send(text);
      }
    },
  };
}

/** Returns the texts that round-robin routing assigns to a partition. */
const ofPartition = (texts: readonly string[], index: number) => texts.filter((_, i) => i % partitions === index);

/** A subscription spans all partitions of a topic. */
export const subscribedPartitionCases: Case[] = [
  {
    name: "a subscription receives the messages of every partition in order",
    async run(context) {
      for (const type of ["exclusive", "shared"] as const) {
        const { subscribe, sendAll } = await partitioned(context, type);
        const consumer = await subscribe("all", { type });
        const texts = numbered(9);
        await sendAll(texts);
        const messages = await take(consumer, texts.length);
        for (let index = 0; index < partitions; index++) {
          const own = messages.filter(({ partition }) => partition === index);
          equal(
            own.map(({ text }) => text()),
            ofPartition(texts, index),
            `partition ${index}`,
          );
        }
        equal(new Set(messages.map(({ topic }) => topic)).size, 1, "topics");
      }
    },
  },
  {
    name: "a shared subscription distributes a partitioned topic evenly among its consumers",
    async run(context) {
      const { subscribe, sendAll } = await partitioned(context, "queue");
      const gathering = gather([
        await subscribe("queue", {}),
        await subscribe("queue", {}),
        await subscribe("queue", {}),
      ]);
      const texts = numbered(45);
      await sendAll(texts);
      await gathering.until(texts.length);
      equal(
        gathering.texts().map(({ length }) => length),
        [15, 15, 15],
      );
      equal(gathering.texts().flat().sort(), [...texts].sort());
    },
  },
  {
    name: "each exclusive subscription of a partitioned topic receives every message",
    async run(context) {
      const { subscribe, sendAll } = await partitioned(context, "fan-out");
      const names = ["one", "two", "three"];
      const gathering = gather(await Promise.all(names.map((name) => subscribe(name, { type: "exclusive" }))));
      const texts = numbered(45);
      await sendAll(texts);
      await gathering.until(3 * texts.length);
      for (const own of gathering.texts()) {
        equal([...own].sort(), [...texts].sort());
      }
    },
  },
  {
    name: 'the "partitions" option restricts a consumer to a subset of the partitions',
    async run(context) {
      const { subscribe, sendAll } = await partitioned(context, "divided");
      const type = "exclusive";
      const consumers = [
        await subscribe("shares", { type, name: "a", partitions: { share: 0, of: 2 } }),
        await subscribe("shares", { type, name: "b", partitions: { share: 1, of: 2 } }),
        await subscribe("numbers", { type, partitions: [2] }),
      ];
      const gathering = gather(consumers);
      const texts = numbered(9);
      await sendAll(texts);
      await gathering.until(9 + 3);
      const [even = [], odd, last] = gathering.texts();
      equal([...even].sort(), [...ofPartition(texts, 0), ...ofPartition(texts, 2)].sort());
      equal([odd, last], [ofPartition(texts, 1), ofPartition(texts, 2)]);
      equal(await codeOf(subscribe("numbers", { partitions: [3] })), "TOPIC_CONFLICT");
    },
  },
];
