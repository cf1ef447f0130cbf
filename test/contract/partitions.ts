import { rotationFromZero } from "../support/predictable-sends.ts";
import { codeOf, equal, ok, rejection } from "./assert.ts";
import type { Case } from "./fixture.ts";

/** Partitioned topics. Each partition is a separate topic with its own owner. */
export const partitionCases: Case[] = [
  {
    name: "distributes messages without a key across partitions in round-robin order",
    async run({ connect, topic, read }) {
      const name = topic();
      const danube = connect();
      const producer = await danube.createProducer({ topic: name, name: "p", partitions: 3, dispatch: "reliable" });
      equal(producer.partitions, 3);
      const readers = await Promise.all([0, 1, 2].map((i) => read(`${name}-part-${i}`)));
      const ids = [];
      for (let i = 0; i < 9; i++) {
        ids.push(await producer.send(String(i)));
      }
      const first = ids[0]?.partition ?? 0;
      equal(
        ids.map(({ partition }) => partition),
        ids.map((_, i) => (first + i) % 3),
      );
      ok(new Set(ids.map(({ sequence }) => sequence)).size === 9, "distinct IDs");
      for (const [i, reader] of readers.entries()) {
        const messages = await reader.take(3);
        equal(
          messages.map(({ text }) => text),
          [0, 3, 6].map((n) => String(n + ((i + 3 - first) % 3))),
          `partition ${i}`,
        );
        equal(
          messages.map(({ producer: sender }) => sender),
          [`p-${i}`, `p-${i}`, `p-${i}`],
        );
      }
    },
  },
  {
    name: 'increases the partition count only if the "grow" option is set',
    async run({ connect, topic }) {
      const name = topic();
      await connect().createProducer({ topic: name, partitions: 2 });
      const adopted = await connect().createProducer({ topic: name });
      equal(adopted.partitions, 2);
      await adopted.send("x");
      equal(await codeOf(connect().createProducer({ topic: name, partitions: 1 })), "TOPIC_CONFLICT");
      const mismatchError = await rejection(connect().createProducer({ topic: name, partitions: 4 }));
      equal((mismatchError as { code?: string }).code, "TOPIC_CONFLICT");
      ok(mismatchError.message.includes("grow"), `the fix in: ${mismatchError.message}`);
      const dispatch = "non-reliable";
      const grown = await connect().createProducer({ topic: name, partitions: 4, grow: true, dispatch });
      equal(grown.partitions, 4);
      equal((await connect().createProducer({ topic: name })).partitions, 4);
      equal(await codeOf(connect().createProducer({ topic: name, partitions: 3, grow: true })), "TOPIC_CONFLICT");
    },
  },
  {
    name: "delivers messages sent to newly added partitions",
    async run({ connect, topic, readPartitions }) {
      const name = topic("grown");
      const dispatch = "reliable";
      await connect().createProducer({ topic: name, partitions: 1, dispatch });
      await connect().createProducer({ topic: name, partitions: 3, dispatch, grow: true });
      const secondProducer = await connect().createProducer({
        topic: name,
        partitions: 3,
        dispatch,
        route: rotationFromZero(),
      });
      const readers = await readPartitions(name, 3);
      await Promise.all([0, 1, 2].map((i) => secondProducer.send(String(i))));
      for (const [i, reader] of readers.entries()) {
        equal((await reader.take(1))[0]?.text, String(i));
      }
    },
  },
  {
    name: "added partitions inherit the dispatch mode of the existing partitions",
    async run({ connect, topic }) {
      const name = topic("grown");
      await connect().createProducer({ topic: name, partitions: 1, dispatch: "reliable" });
      equal((await connect().createProducer({ topic: name })).dispatch, "reliable");
      const grown = await connect().createProducer({ topic: name, partitions: 3, grow: true });
      equal(grown.dispatch, "reliable");
      // Fails unless the added partitions are reliable too.
      await connect().createProducer({ topic: name, partitions: 3, dispatch: "reliable" });
    },
  },
  {
    name: "distinguishes a topic with one partition from a non-partitioned topic",
    async run({ connect, topic, read }) {
      const name = topic("one");
      const { send, partitions } = await connect().createProducer({ topic: name, partitions: 1, dispatch: "reliable" });
      equal(partitions, 1);
      const reader = await read(`${name}-part-0`);
      equal((await send("x")).partition, 0);
      equal((await reader.take(1))[0]?.text, "x");
      const plainTopic = topic("plain");
      equal((await connect().createProducer({ topic: plainTopic })).partitions, 0);
      equal(await codeOf(connect().createProducer({ topic: plainTopic, partitions: 2 })), "TOPIC_CONFLICT");
    },
  },
  {
    name: "a custom route() function selects the partition",
    async run({ connect, topic }) {
      const { send } = await connect().createProducer({
        topic: topic(),
        partitions: 3,
        route: ({ attributes }, partitions) => Number(attributes["to"] ?? partitions),
      });
      equal((await send("x", { attributes: { to: "2" } })).partition, 2);
      equal((await send("x", { attributes: { to: "1" } })).partition, 1);
      const error = await rejection(send("x"));
      ok(error instanceof TypeError && error.message.includes('"route"'), `a TypeError naming route: ${error.message}`);
    },
  },
];
