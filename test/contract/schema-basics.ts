import { bytes, json, reliable, text } from "@danube-messaging/client";
import { equal, ok, rejection } from "./assert.ts";
import type { Case } from "./fixture.ts";
import { failure } from "./schema-checks.ts";
import { objectOf, textsOf } from "./support.ts";

/** Schema behaviour that is common to all broker versions. */
export const schemaBasicCases: Case[] = [
  {
    name: "creates a partitioned reliable topic with a schema and publishes a keyed message",
    async run({ urls, connect, topic, subject, readPartitions }) {
      const danube = connect({ brokers: urls });
      const { send, close, partitions } = await danube.createProducer({
        topic: topic("topic_test"),
        name: "producer_test",
        schema: text(subject("my_schema")),
        partitions: 3,
        dispatch: reliable({ segmentSizeMb: 5, retention: "until-expired", retentionSeconds: 3600 }),
      });
      const readers = await readPartitions(topic("topic_test"), partitions);
      const id = await send("Hello Danube", { attributes: { source: "readme" }, key: "user-1" });
      await close();
      equal([id.topic, id.partition, id.producer, id.sequence], [topic("topic_test"), 2, "producer_test", 1]);
      const [message] = (await readers[2]?.take(1)) ?? [];
      equal([message?.text, message?.producer], ["Hello Danube", "producer_test-2"]);
      equal(message?.attributes["source"], "readme");
    },
  },
  {
    name: "accepts producers from several clients that use the topic's schema",
    async run({ connect, topic, subject, read }) {
      const danube = connect();
      const schema = json(subject(), { schema: objectOf({ id: "integer" }) });
      const first = await danube.createProducer({ topic: topic(), name: "first", schema, dispatch: "reliable" });
      const reader = await read(topic());
      await danube.createProducer({ topic: topic(), name: "second", schema, dispatch: "reliable" });
      const third = await connect().createProducer({ topic: topic(), name: "third", schema, dispatch: "reliable" });
      await first.send({ id: 1 });
      await third.send({ id: 3 });
      equal(textsOf(await reader.take(2)), ['{"id":1}', '{"id":3}']);
    },
  },
  {
    name: "producers with and without a schema can share a topic",
    async run({ connect, topic, subject, read }) {
      const danube = connect();
      const dispatch = "reliable";
      const schema = text(subject());
      for (const [label, item, other] of [
        ["a", { schema }, {}],
        ["b", {}, { schema }],
      ] as const) {
        const first = await danube.createProducer<string>({ topic: topic(label), name: "first", dispatch, ...item });
        const second = await danube.createProducer<string>({ topic: topic(label), name: "second", dispatch, ...other });
        const reader = await read(topic(label));
        await first.send("1");
        await second.send("2");
        equal(textsOf(await reader.take(2)), ["1", "2"]);
      }
    },
  },
  {
    name: "messages have no schema ID if the producer has no schema subject",
    async run({ connect, topic, read }) {
      const name = topic();
      const danube = connect();
      const plainProducer = await danube.createProducer({ topic: name, dispatch: "reliable" });
      const reader = await read(name);
      const unnamed = await danube.createProducer({
        topic: name,
        name: "unnamed",
        schema: bytes(),
        dispatch: "reliable",
      });
      await plainProducer.send("any bytes work");
      await unnamed.send(Uint8Array.of(1));
      const messages = await reader.take(2);
      ok(
        messages.every(({ schemaId, schemaVersion }) => schemaId === undefined && schemaVersion === undefined),
        "messages without a schema ID and version",
      );
    },
  },
  {
    name: "rejects a value that violates the JSON Schema with SCHEMA_REJECTED",
    async run({ connect, topic, subject, read }) {
      const danube = connect();
      const dispatch = "reliable";
      const orders = json(subject("json"), { schema: objectOf({ id: "integer", "note?": "string" }) });
      const jsons = await danube.createProducer({ topic: topic("json"), schema: orders, dispatch });
      const reader = await read(topic("json"));
      const error = await rejection(jsons.send({ id: "x", note: 5 }));
      ok(error.message.includes("#/id") && error.message.includes(subject("json")), `the path in: ${error.message}`);
      equal(await failure(jsons.send({ note: "x" })), "SCHEMA_REJECTED not-sent");
      ok((await rejection(jsons.send(undefined))) instanceof TypeError, "a TypeError for a non-JSON value");
      await jsons.send({ id: 1 });
      equal(textsOf(await reader.take(1)), ['{"id":1}']);
      equal(danube.status().counters.messagesAcknowledged, 1);
    },
  },
  {
    name: "eight clients can concurrently create the same producer for a new topic and subject",
    async run({ urls, connect, topic, subject }) {
      const schema = json(subject(), { schema: objectOf({ id: "integer" }) });
      // Not read back: concurrent creation through several brokers can make an owner load the topic twice. See
      // docs/contributing/broker-faults.md.
      await Promise.all(
        Array.from({ length: 8 }, async (_, id) => {
          const danube = connect({ brokers: urls[id % urls.length] as string });
          const { send } = await danube.createProducer({ topic: topic(), name: "one", schema });
          await send({ id });
        }),
      );
    },
  },
  {
    name: "delivers every message when eight clients concurrently register its subject",
    async run({ urls, connect, topic, subject, read }) {
      const name = topic();
      const dispatch = "reliable";
      await connect().createProducer({ topic: name, dispatch });
      const reader = await read(name);
      await Promise.all(
        Array.from({ length: 8 }, async (_, id) => {
          const danube = connect({ brokers: urls[id % urls.length] as string });
          const { send } = await danube.createProducer({ topic: name, name: "one", schema: json(subject()), dispatch });
          await send({ id });
        }),
      );
      equal(
        textsOf(await reader.take(8)).sort(),
        [0, 1, 2, 3, 4, 5, 6, 7].map((id) => `{"id":${id}}`),
      );
    },
  },
];
