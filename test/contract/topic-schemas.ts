import { json, text } from "@danube-messaging/client";
import { codeOf, equal, rejection } from "./assert.ts";
import type { Case } from "./fixture.ts";
import { objectOf, versionsOf } from "./support.ts";

async function outcomeOf(sending: Promise<unknown>): Promise<string> {
  const { code, outcome } = (await rejection(sending)) as { code?: string; outcome?: string };
  return `${code} ${outcome}`;
}

/** Binding topics to subjects. */
export const topicSchemaCases: Case[] = [
  {
    name: "fails with SCHEMA_MISMATCH if the topic is bound to another subject",
    async run({ connect, topic, subject }) {
      const { createProducer, schemas } = connect();
      const [a, b] = [json(subject("a"), { schema: objectOf({ a: "string" }) }), json(subject("b"))];
      await createProducer({ topic: topic(), name: "first", schema: a });
      await createProducer({ topic: topic(), name: "second", schema: a });
      const error = await rejection(createProducer({ topic: topic(), name: "third", schema: b }));
      equal((error as { code?: string }).code, "SCHEMA_MISMATCH");
      equal(
        [subject("a"), subject("b")].filter((name) => !error.message.includes(name)),
        [],
        `both in ${error.message}`,
      );
      // Uses a client that has not cached the topic.
      equal(await codeOf(connect().createProducer({ topic: topic(), name: "fourth", schema: b })), "SCHEMA_MISMATCH");
      const { schemaId } = await schemas.latest(subject("a"));
      const config = await schemas.topicConfig(topic());
      equal([config.subject, config.schemaId], [subject("a"), schemaId]);
    },
  },
  {
    name: "a producer does not bind a topic that already exists",
    async run({ connect, topic, subject }) {
      const danube = connect();
      await danube.createProducer({ topic: topic(), name: "plain" });
      for (const name of ["a", "b"]) {
        const { send } = await danube.createProducer({ topic: topic(), name, schema: text(subject(name)) });
        await send("x");
      }
      const unbound = { subject: undefined, schemaId: undefined, policy: "none" as const, payloadValidation: false };
      equal(await danube.schemas.topicConfig(topic()), unbound);
    },
  },
  {
    name: "a producer binds a topic that it creates with an intent",
    needsAdmin: true,
    async run({ connect, topic, subject }) {
      const { createProducer, schemas } = connect();
      for (const options of [{ topic: topic("plain") }, { topic: topic("parts"), partitions: 2 }]) {
        await createProducer({ ...options, schema: text(subject()), create: { intent: "event_stream" } });
        equal((await schemas.topicConfig(options.topic)).subject, subject(), options.topic);
      }
    },
  },
  {
    name: "a running producer outlives the deletion of its subject, and the topic stays bound",
    async run({ connect, topic, subject, read }) {
      const { createProducer, schemas } = connect();
      const { send } = await createProducer({ topic: topic(), schema: text(subject()), dispatch: "reliable" });
      const reader = await read(topic());
      await schemas.validationPolicy(topic(), { policy: "enforce", payloadValidation: true });
      await schemas.deleteSubject(subject());
      await send("running");
      equal((await schemas.topicConfig(topic())).subject, subject());
      equal(await codeOf(schemas.ofTopic(topic())), "SCHEMA_NOT_FOUND");
      const refused = createProducer({ topic: topic(), name: "b", schema: text(subject(), { register: false }) });
      equal(await codeOf(refused), "SCHEMA_NOT_FOUND");
      await (await createProducer({ topic: topic(), name: "c", schema: text(subject()) })).send("restoring");
      equal(versionsOf(await reader.take(2)), [1, 2]);
    },
  },
  {
    name: 'the "enforce" policy rejects messages without a schema ID',
    async run({ connect, topic, subject, read }) {
      const danube = connect();
      const { schemas } = danube;
      const tagged = await danube.createProducer({ topic: topic(), schema: text(subject()), dispatch: "reliable" });
      const untagged = await danube.createProducer({ topic: topic(), name: "unmarked" });
      const reader = await read(topic());
      await untagged.send("before");
      await schemas.validationPolicy(topic(), { policy: "enforce" });
      equal(await outcomeOf(untagged.send("refused")), "SCHEMA_REJECTED rejected");
      const late = await danube.createProducer({ topic: topic(), name: "late" });
      equal(await outcomeOf(late.send("refused")), "SCHEMA_REJECTED rejected");
      await tagged.send("marked");
      await schemas.validationPolicy(topic(), { policy: "warn" });
      await untagged.send("after");
      const messages = await reader.take(3);
      equal(
        messages.map(({ text }) => text),
        ["before", "marked", "after"],
      );
      equal(versionsOf(messages), [undefined, 1, undefined]);
    },
  },
  {
    name: "schemas.configureTopic() binds a topic to a different subject",
    async run({ connect, topic, subject }) {
      const danube = connect();
      const { schemas } = danube;
      const oldProducer = await danube.createProducer({ topic: topic(), name: "former", schema: text(subject("a")) });
      await schemas.register(subject("b"), { type: "string" });
      await schemas.configureTopic(topic(), { subject: subject("b"), policy: "warn" });
      await oldProducer.send("let through");
      await schemas.validationPolicy(topic(), { policy: "enforce" });
      equal(await outcomeOf(oldProducer.send("refused")), "SCHEMA_REJECTED rejected");
      const secondProducer = danube.createProducer({ topic: topic(), name: "again", schema: text(subject("a")) });
      equal(await codeOf(secondProducer), "SCHEMA_MISMATCH");
      const { send } = await danube.createProducer({ topic: topic(), name: "new", schema: text(subject("b")) });
      await send("x");
    },
  },
  {
    name: "a topic's schema settings can be changed through every seed broker, and apply immediately",
    async run({ urls, connect, topic, subject }) {
      const danube = connect();
      const { schemaId } = await danube.schemas.register(subject(), { type: "string" });
      const { send } = await danube.createProducer({ topic: topic() });
      for (const [i, url] of urls.entries()) {
        const { schemas } = connect({ brokers: url });
        const payloadValidation = i % 2 === 0;
        await schemas.configureTopic(topic(), { subject: subject(), policy: "enforce" });
        equal(await outcomeOf(send("x")), "SCHEMA_REJECTED rejected", `by seed ${i}`);
        await schemas.validationPolicy(topic(), { policy: "warn", payloadValidation });
        await send("x");
        const config = { subject: subject(), schemaId, policy: "warn" as const, payloadValidation };
        equal(await schemas.topicConfig(topic()), config, `by seed ${i}`);
      }
    },
  },
  {
    name: "schema settings of a partitioned topic apply to every partition",
    async run({ urls, connect, topic, subject }) {
      const danube = connect();
      const options = {
        topic: topic(),
        dispatch: "reliable",
        route: ({ key }: { key?: string | undefined }) => Number(key),
      } as const;
      const untagged = await danube.createProducer({ ...options, partitions: 3 });
      await danube.schemas.register(subject(), { type: "string" });
      const sendOutcomes = () => Promise.all(["0", "1", "2"].map((key) => outcomeOf(untagged.send("x", { key }))));
      await danube.schemas.configureTopic(topic(), { subject: subject(), policy: "enforce" });
      equal(await sendOutcomes(), Array(3).fill("SCHEMA_REJECTED rejected"));
      for (const url of urls) {
        const { schemas } = connect({ brokers: url });
        const { subject: boundSubject, policy } = await schemas.topicConfig(topic());
        equal([boundSubject, policy], [subject(), "enforce"]);
        await schemas.validationPolicy(topic(), { policy: "warn" });
        await Promise.all(["0", "1", "2"].map((key) => untagged.send("x", { key })));
        await schemas.validationPolicy(topic(), { policy: "enforce" });
        equal(await sendOutcomes(), Array(3).fill("SCHEMA_REJECTED rejected"));
      }
    },
  },
  {
    name: "binds newly added partitions to the producer's subject",
    async run({ connect, topic, subject, readPartitions }) {
      const name = topic();
      const danube = connect();
      const schema = text(subject());
      await danube.createProducer({ topic: name, partitions: 2, schema, dispatch: "reliable" });
      const { send } = await danube.createProducer({ topic: name, name: "more", partitions: 3, grow: true, schema });
      const other = { topic: name, name: "other", schema: text(subject("other")) };
      equal(await codeOf(danube.createProducer(other)), "SCHEMA_MISMATCH");
      const readers = await readPartitions(name, 3);
      await danube.schemas.validationPolicy(name, { policy: "enforce" });
      for (const text of ["0", "1", "2"]) {
        await send(text);
      }
      for (const reader of readers) {
        equal(versionsOf(await reader.take(1)), [1]);
      }
    },
  },
  {
    name: "topic schema calls fail if the topic or subject does not exist",
    async run({ connect, topic, subject }) {
      const { schemas, createProducer } = connect();
      await schemas.register(subject(), { type: "string" });
      for (const [label, call] of Object.entries({
        configureTopic: () => schemas.configureTopic(topic(), { subject: subject(), policy: "warn" }),
        validationPolicy: () => schemas.validationPolicy(topic(), { policy: "warn" }),
        topicConfig: () => schemas.topicConfig(topic()),
      })) {
        equal(await codeOf(call()), "TOPIC_NOT_FOUND", label);
      }
      for (const options of [{ topic: topic() }, { topic: topic("parts"), partitions: 2 }]) {
        await createProducer(options);
        equal(await codeOf(schemas.validationPolicy(options.topic, { policy: "warn" })), "SCHEMA_NOT_FOUND");
        const configuring = schemas.configureTopic(options.topic, { subject: subject("missing"), policy: "warn" });
        equal(await codeOf(configuring), "SCHEMA_NOT_FOUND");
      }
    },
  },
];
