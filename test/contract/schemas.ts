import { bytes, double, int64, json, type Schema, type SchemaType, text } from "@danube-messaging/client";
import { protobuf } from "@danube-messaging/client/protobuf";
import { MsgIDSchema } from "../../gen/danube/danube_api_pb.ts";
import { codeOf, equal, ok, rejection } from "./assert.ts";
import type { Case } from "./fixture.ts";
import { registeredAs } from "./schema-checks.ts";
import { objectOf, raw, recordWarnings, textsOf, versionsOf } from "./support.ts";

/** Schema registration by producers, and the schema ID and version that their messages carry. */
export const schemaCases: Case[] = [
  {
    name: "createProducer() registers an unknown subject as version 1",
    async run({ connect, topic, subject }) {
      const danube = connect();
      const schema = objectOf({ id: "integer" });
      await danube.createProducer({ topic: topic(), schema: json(subject(), { schema }) });
      const registered = await danube.schemas.latest(subject());
      equal([registered.version, registered.type, registered.createdBy], [1, "json_schema", "danube-js"]);
      equal(JSON.parse(registered.definition), schema);
      // Without a schema, json() registers one that accepts any value.
      await danube.createProducer({ topic: topic("any"), schema: json(subject("any")) });
      equal((await danube.schemas.latest(subject("any"))).definition, "{}");
    },
  },
  {
    name: "supports subjects with punctuation, non-ASCII characters and 255 bytes",
    async run({ connect, topic, subject, read }) {
      const danube = connect();
      const padding = "x".repeat(255 - subject().length - 3);
      for (const [i, name] of [".team.orders.", "_Größe:½(é)", "x?y#z%20\\", `${padding}é`].entries()) {
        const subjectName = `${subject()}${name}${i}`;
        const schema = json(subjectName, { schema: objectOf({ id: "integer" }) });
        const { send } = await danube.createProducer({ topic: topic(String(i)), schema, dispatch: "reliable" });
        const reader = await read(topic(String(i)));
        await send({ id: 1 });
        const { subject: actualSubject, schemaId, version } = await danube.schemas.latest(subjectName);
        equal([actualSubject, version], [subjectName, 1]);
        const [message] = await reader.take(1);
        equal([message?.schemaId, message?.schemaVersion], [schemaId, 1], subjectName);
        equal(await danube.schemas.ofTopic(topic(String(i))).then((found) => found?.subject), subjectName);
        equal(
          (await danube.schemas.versions(subjectName)).map(({ version }) => version),
          [1],
          subjectName,
        );
      }
    },
  },
  {
    name: "producers reuse an existing subject without adding a version",
    async run({ connect, topic, subject, read }) {
      const name = topic();
      const schema = objectOf({ value: "integer" });
      const { schemas } = connect();
      const { schemaId } = await schemas.register(subject(), { type: "json_schema", definition: schema });
      // The same definition, with different property order and whitespace.
      const spaced = `{ "required": ["value"], "properties": {"value": {"type": "integer"}}, "type": "object" }`;
      const first = await connect().createProducer({
        topic: name,
        name: "first",
        dispatch: "reliable",
        schema: json(subject(), { schema: spaced }),
      });
      const reader = await read(name);
      const second = await connect().createProducer({ topic: name, name: "second", schema: json(subject()) });
      await first.send({ value: 1 });
      await second.send({ value: 2 });
      const messages = await reader.take(2);
      equal(textsOf(messages), ['{"value":1}', '{"value":2}']);
      equal(
        messages.map((message) => [message.schemaId, message.schemaVersion]),
        [
          [schemaId, 1],
          [schemaId, 1],
        ],
      );
      equal((await schemas.versions(subject())).length, 1, "versions");
    },
  },
  {
    name: 'requires an existing subject if the "register" option is false',
    async run({ connect, topic, subject }) {
      const name = topic();
      const danube = connect();
      const schema = text(subject(), { register: false });
      equal(await codeOf(danube.createProducer({ topic: name, schema })), "SCHEMA_NOT_FOUND");
      equal(await codeOf(danube.schemas.latest(subject())), "SCHEMA_NOT_FOUND");
      equal(await codeOf(danube.schemas.topicConfig(name)), "TOPIC_NOT_FOUND");
      await danube.schemas.register(subject(), { type: "string" });
      const { send } = await danube.createProducer({ topic: name, schema });
      await send("x");
    },
  },
  {
    name: "warns with SCHEMA_DIFFERS if the producer's definition is not registered",
    async run({ connect, topic, subject, read }) {
      const name = topic();
      const warnings: string[] = [];
      const danube = connect({ onEvent: recordWarnings(warnings) });
      await danube.schemas.register(subject(), { type: "json_schema", definition: objectOf({ id: "integer" }) });
      // The registry would accept this definition as version 2.
      const schema = json(subject(), { schema: objectOf({ id: "integer", "name?": "string" }) });
      const { send } = await danube.createProducer({ topic: name, schema, dispatch: "reliable" });
      const reader = await read(name);
      await danube.createProducer({ topic: name, name: "again", schema });
      await send({ id: 1, name: "x" });
      equal(versionsOf(await reader.take(1)), [1]);
      equal(warnings, ["SCHEMA_DIFFERS"]);
      equal((await danube.schemas.versions(subject())).length, 1, "versions");
    },
  },
  {
    name: 'register: "evolve" registers only compatible schema versions',
    async run({ connect, topic, subject, read }) {
      const name = topic();
      const danube = connect();
      const evolving = (schema: object) => json(subject(), { schema, register: "evolve" });
      const create = (producerName: string, properties: Record<string, string>) =>
        danube.createProducer({
          topic: name,
          name: producerName,
          dispatch: "reliable",
          schema: evolving(objectOf(properties)),
        });
      const first = await create("first", { id: "integer" });
      const reader = await read(name);
      const second = await create("second", { id: "integer", "name?": "string" });
      const equivalent = await create("same", { id: "integer", "name?": "string" });
      const older = await create("older", { id: "integer" });
      for (const { send } of [first, second, equivalent, older]) {
        await send({ id: 1 });
      }
      equal(versionsOf(await reader.take(4)), [1, 2, 2, 1]);
      const error = await rejection(create("breaking", { id: "string" }));
      equal((error as { code?: string }).code, "SCHEMA_INCOMPATIBLE");
      ok(error.message.includes("id: "), `the incompatible property in: ${error.message}`);
      equal(await codeOf(create("required", { id: "integer", name: "string" })), "SCHEMA_INCOMPATIBLE");
      equal((await danube.schemas.versions(subject())).length, 2, "versions");
    },
  },
  {
    name: "fails with SCHEMA_MISMATCH if the subject has a different schema type",
    async run({ connect, topic, subject }) {
      const name = topic();
      const { schemas, createProducer } = connect();
      await schemas.register(subject(), { type: "string" });
      equal(await codeOf(createProducer({ topic: name, schema: double(subject()) })), "SCHEMA_MISMATCH");
      equal(
        await codeOf(createProducer({ topic: name, schema: json(subject(), { register: false }) })),
        "SCHEMA_MISMATCH",
      );
      const evolving = createProducer({ topic: name, schema: json(subject(), { register: "evolve" }) });
      equal(await codeOf(evolving), "SCHEMA_MISMATCH");
      equal(await codeOf(schemas.topicConfig(name)), "TOPIC_NOT_FOUND");
      equal((await schemas.versions(subject())).length, 1, "versions");
    },
  },
  {
    name: "tags messages with the registered schema version for every codec",
    async run(context) {
      const { connect, subject } = context;
      const danube = connect();
      const check = <T>(schema: Schema<T, unknown>, type: SchemaType, value: T) =>
        registeredAs(danube, context, schema, type, value);
      const definition = objectOf({ id: "integer" });
      await check(bytes(subject("binary")), "bytes", Uint8Array.of(1));
      await check(text(subject("log")), "string", "x");
      await check(int64(subject("count")), "number", 1n);
      await check(double(subject("gauge")), "number", 0.5);
      await check(json(subject("any")), "json_schema", { id: 1 });
      await check(json(subject("events"), { schema: definition }), "json_schema", { id: 1 });
      await check(protobuf(subject("proto"), MsgIDSchema), "bytes", { topicName: "x" });
      await check({ subject: subject("own"), encode: () => Uint8Array.of(1) }, "bytes", "x");
      await check(raw(subject("typed"), "json_schema", definition), "json_schema", Uint8Array.of(1));
      equal((await danube.schemas.latest(subject("typed"))).definition, JSON.stringify(definition));
    },
  },
  {
    name: "only one version is created when eight clients concurrently register a new subject",
    async run({ urls, connect, topic, subject }) {
      const schema = json(subject(), { schema: objectOf({ id: "integer" }) });
      await Promise.all(
        Array.from({ length: 8 }, (_, id) =>
          connect({ brokers: urls[id % urls.length] as string }).createProducer({
            topic: topic(),
            name: "one",
            schema,
          }),
        ),
      );
      const [version, ...rest] = await connect().schemas.versions(subject());
      equal([version?.version, rest], [1, []]);
    },
  },
  {
    name: "eight clients that concurrently register a subject use one schema ID",
    async run({ urls, connect, topic, subject, read }) {
      const name = topic();
      await connect().createProducer({ topic: name, dispatch: "reliable" });
      const reader = await read(name);
      await Promise.all(
        Array.from({ length: 8 }, async (_, id) => {
          const danube = connect({ brokers: urls[id % urls.length] as string });
          const { send } = await danube.createProducer({ topic: name, name: "one", schema: json(subject()) });
          await send({ id });
        }),
      );
      const { schemas } = connect();
      const { schemaId } = await schemas.latest(subject());
      for (const message of await reader.take(8)) {
        equal([message.schemaId, message.schemaVersion], [schemaId, 1]);
      }
      equal((await schemas.versions(subject())).length, 1, "versions");
    },
  },
];
