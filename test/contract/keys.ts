import { equal, ok } from "./assert.ts";
import type { Case } from "./fixture.ts";
import { textsOf } from "./support.ts";

/** FNV-1a 64 of each key, modulo 3, as the other clients compute it. */
const partitionOf: Record<string, number> = { "user-1": 2, c: 0, "order:42": 1 };
const keys = Object.keys(partitionOf);

/** Routing by key, and delivery of the key to consumers. */
export const keyCases: Case[] = [
  {
    name: "routes messages with the same key to the same partition, in order",
    async run({ connect, topic, readPartitions }) {
      const { send } = await connect().createProducer({ topic: topic(), partitions: 3, dispatch: "reliable" });
      const readers = await readPartitions(topic(), 3);
      const texts = Array.from({ length: 30 }, (_, i) => `${keys[i % 3]} ${i}`);
      const ids = await Promise.all(texts.map((text, i) => send(text, { key: keys[i % 3] })));
      for (const [i, id] of ids.entries()) {
        equal(id.partition, partitionOf[keys[i % 3] as string], `partition of ${keys[i % 3]}`);
      }
      for (const [key, partition] of Object.entries(partitionOf)) {
        const keyTexts = texts.filter((text) => text.startsWith(`${key} `));
        equal(textsOf((await readers[partition]?.take(10)) ?? []), keyTexts, `the messages of ${key}`);
      }
    },
  },
  {
    name: "writable() routes by key in the same way as send()",
    async run({ connect, topic, readPartitions }) {
      const { writable } = await connect().createProducer({ topic: topic(), partitions: 3, dispatch: "reliable" });
      const readers = await readPartitions(topic(), 3);
      const writer = writable<string>({ key: (text) => text.slice(1) }).getWriter();
      for (const key of keys) {
        await writer.write(`1${key}`);
        await writer.write(`2${key}`);
      }
      await writer.close();
      for (const [key, partition] of Object.entries(partitionOf)) {
        equal(textsOf((await readers[partition]?.take(2)) ?? []), [`1${key}`, `2${key}`]);
      }
    },
  },
  {
    name: "delivers the message key to consumers, with or without partitions",
    async run({ connect, topic, read, readPartitions }) {
      const danube = connect();
      const plainProducer = await danube.createProducer({ topic: topic("plain"), dispatch: "reliable" });
      const parts = await danube.createProducer({ topic: topic("parts"), partitions: 3, dispatch: "reliable" });
      const reader = await read(topic("plain"));
      await plainProducer.send("x", { key: "k-1" });
      await plainProducer.send("y");
      const writer = plainProducer.writable<string>({ key: (text) => `key ${text}` }).getWriter();
      await writer.write("z");
      await writer.close();
      equal(
        (await reader.take(3)).map(({ key }) => key),
        ["k-1", undefined, "key z"],
      );
      const readers = await readPartitions(topic("parts"), 3);
      await Promise.all(keys.map((key) => parts.send(key, { key })));
      for (const [i, reader] of readers.entries()) {
        const [message] = await reader.take(1);
        ok(message && message.key === message.text && partitionOf[message.key] === i, `the key of partition ${i}`);
      }
    },
  },
];
