import { double, int64, json, text } from "@danube-messaging/client";
import { protobuf } from "@danube-messaging/client/protobuf";
import { MsgIDSchema } from "../../gen/danube/danube_api_pb.ts";
import { codeOf, equal, ok, rejection } from "./assert.ts";
import { type Case, withRequiredFeatures } from "./fixture.ts";
import { createRawProducer } from "./schema-checks.ts";
import { objectOf, recordWarnings, textsOf } from "./support.ts";

/** Brokers without a schema registry, where each topic stores one schema. */
export const inlineSchemaCases: Case[] = withRequiredFeatures(
  ["inlineSchema"],
  [
    {
      name: "int64() encodes values as decimal text if the broker has no schema registry",
      async run({ connect, topic, subject, read }) {
        const schema = int64(subject());
        const { send } = await connect().createProducer({ topic: topic(), schema, dispatch: "reliable" });
        const reader = await read(topic());
        const numbers = [0, -1, 2n ** 63n - 1n, -(2n ** 63n), Number.MAX_SAFE_INTEGER];
        for (const number of numbers) {
          await send(number);
        }
        const messages = await reader.take(numbers.length);
        equal(textsOf(messages), numbers.map(String));
        equal(
          messages.map(({ payload }) => schema.beforeRegistry?.decode?.(payload)),
          numbers.map(BigInt),
        );
      },
    },
    {
      name: "falls back to a bytes schema for double and Protobuf if the broker has no schema registry",
      async run(context) {
        await createRawProducer(context, double(context.subject("double")));
        await createRawProducer(context, protobuf(context.subject("protobuf"), MsgIDSchema));
      },
    },
    {
      name: "rejects schema versions above 1 if the broker has no schema registry",
      async run({ connect, topic, subject }) {
        const { createProducer, schemas } = connect();
        for (const version of [2, { min: 2 }]) {
          const schema = text(subject(), { version });
          equal(await codeOf(createProducer({ topic: topic(), schema })), "UNSUPPORTED");
        }
        equal(await codeOf(schemas.ofTopic(topic())), "TOPIC_NOT_FOUND");
        for (const version of [1, { min: 1 }, "latest"] as const) {
          const { send } = await createProducer({
            topic: topic(),
            name: `${version}`,
            schema: text(subject(), { version }),
          });
          await send("x");
        }
      },
    },
    {
      name: "registry calls fail with UNSUPPORTED before Danube 0.6",
      async run({ connect, topic, subject }) {
        const { createProducer, schemas } = connect();
        await createProducer({ topic: topic() });
        for (const [label, call] of Object.entries({
          register: () => schemas.register(subject(), { type: "string" }),
          get: () => schemas.get(1n),
          latest: () => schemas.latest(subject()),
          versions: () => schemas.versions(subject()),
          check: () => schemas.check(subject(), { type: "string" }),
          setCompatibility: () => schemas.setCompatibility(subject(), "full"),
          delete: () => schemas.delete(subject(), 1),
          subjects: () => schemas.subjects(),
          configureTopic: () => schemas.configureTopic(topic(), { subject: subject(), policy: "warn" }),
          validationPolicy: () => schemas.validationPolicy(topic(), { policy: "warn" }),
          topicConfig: () => schemas.topicConfig(topic()),
        })) {
          const error = await rejection(call());
          equal((error as { code?: string }).code, "UNSUPPORTED", label);
          ok(error.message.includes("requires Danube 0.6 or later"), `the hint of ${label} in: ${error.message}`);
        }
      },
    },
    {
      name: "fails with SCHEMA_MISMATCH if the topic's inline schema has a different name or type",
      needs: ["safeGetSchema"],
      async run({ connect, topic, subject }) {
        const is = text(subject("is"));
        for (const partitions of [undefined, 2]) {
          const name = topic(`of-${partitions}`);
          await connect().createProducer({ topic: name, schema: is, partitions });
          for (const other of [text(subject("other")), int64(subject("is")), json(subject("is"))]) {
            // Uses a client that has not cached the topic.
            const error = await rejection(
              connect().createProducer({ topic: name, name: "other", schema: other as never }),
            );
            equal((error as { code?: string }).code, "SCHEMA_MISMATCH");
            ok(error.message.includes(subject("is")) && error.message.includes(other.subject ?? ""), error.message);
          }
          await connect().createProducer({ topic: name, name: "same", schema: is });
        }
      },
    },
    {
      name: "warns with SCHEMA_DIFFERS if the topic's inline schema is different or missing",
      needs: ["safeGetSchema"],
      async run({ connect, topic, subject }) {
        const warnings: string[] = [];
        const { createProducer } = connect({ onEvent: recordWarnings(warnings) });
        const schemaFor = (schema: object | string) => json<object>(subject(), { schema });
        const first = schemaFor(`{"type":"object","required":[]}`);
        const equivalent = schemaFor(`{ "required": [], "type": "object" }`);
        const other = schemaFor(objectOf({ id: "integer" }));
        await createProducer({ topic: topic("a"), schema: first });
        await createProducer({ topic: topic("a"), name: "same", schema: equivalent });
        equal(warnings, []);
        const { send } = await createProducer({ topic: topic("a"), name: "other", schema: other });
        await send({ id: 1 });
        equal(warnings, ["SCHEMA_DIFFERS"]);
        await createProducer({ topic: topic("b") });
        await createProducer({ topic: topic("b"), name: "late", schema: text(subject()) });
        equal(warnings, ["SCHEMA_DIFFERS", "SCHEMA_DIFFERS"]);
      },
    },
  ],
);
