import type { SubscribeOptions } from "@danube-messaging/client";
import { collect, numberedTexts, take } from "../../support/collect.ts";
import { rotationFromZero } from "../../support/predictable-sends.ts";
import { codeOf, equal } from "../assert.ts";
import type { Case, CaseContext } from "../fixture.ts";

const partitions = 3;

async function partitioned({ connect, topic, subscription }: CaseContext, label: string) {
  const danube = connect();
  const { send } = await danube.createProducer({ topic: topic(label), partitions, route: rotationFromZero() });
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
const partitionTexts = (texts: readonly string[], index: number) => texts.filter((_, i) => i % partitions === index);

/** A subscription spans all partitions of a topic. */
export const subscribedPartitionCases: Case[] = [
  {
    name: "a subscription receives the messages of every partition in order",
    async run(context) {
      for (const type of ["exclusive", "shared"] as const) {
        const { subscribe, sendAll } = await partitioned(context, type);
        const consumer = await subscribe("all", { type });
        const texts = numberedTexts(9);
        await sendAll(texts);
        const messages = await take(consumer, texts.length);
        for (let index = 0; index < partitions; index++) {
          const partitionMessages = messages.filter(({ partition }) => partition === index);
          equal(
            partitionMessages.map(({ text }) => text()),
            partitionTexts(texts, index),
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
      const collector = collect([
        await subscribe("queue", {}),
        await subscribe("queue", {}),
        await subscribe("queue", {}),
      ]);
      const texts = numberedTexts(45);
      await sendAll(texts);
      await collector.until(texts.length);
      equal(
        collector.texts().map(({ length }) => length),
        [15, 15, 15],
      );
      equal(collector.texts().flat().sort(), [...texts].sort());
    },
  },
  {
    name: "each exclusive subscription of a partitioned topic receives every message",
    async run(context) {
      const { subscribe, sendAll } = await partitioned(context, "fan-out");
      const names = ["one", "two", "three"];
      const collector = collect(await Promise.all(names.map((name) => subscribe(name, { type: "exclusive" }))));
      const texts = numberedTexts(45);
      await sendAll(texts);
      await collector.until(3 * texts.length);
      for (const consumerTexts of collector.texts()) {
        equal([...consumerTexts].sort(), [...texts].sort());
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
      const collector = collect(consumers);
      const texts = numberedTexts(9);
      await sendAll(texts);
      await collector.until(9 + 3);
      const [even = [], odd, last] = collector.texts();
      equal([...even].sort(), [...partitionTexts(texts, 0), ...partitionTexts(texts, 2)].sort());
      equal([odd, last], [partitionTexts(texts, 1), partitionTexts(texts, 2)]);
      equal(await codeOf(subscribe("numbers", { partitions: [3] })), "TOPIC_CONFLICT");
    },
  },
];
