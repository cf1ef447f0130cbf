import { bytes, int64, json, type Schema, type TopicSchema, text } from "@danube-messaging/client";
import { codeOf, equal } from "./assert.ts";
import type { Case, CaseContext } from "./fixture.ts";
import { objectOf } from "./support.ts";

const definition = objectOf({ id: "integer" });

/** Creates topics with schemas, and queries them with a second client that has nothing cached. */
async function checkReportedSchema({ connect, topic, subject }: CaseContext): Promise<void> {
  const { createProducer } = connect();
  const { schemas } = connect();
  const check = async (schema: Schema<never, unknown>, expected: Omit<TopicSchema, "subject">, partitions?: number) => {
    const { subject: name = "" } = schema;
    await createProducer({ topic: topic(name), schema, partitions });
    const found = await schemas.ofTopic(topic(name));
    equal(found && { ...found, definition: found.definition && JSON.parse(found.definition) }, {
      subject: name,
      ...expected,
    });
  };
  await check(text(subject("text")), { type: "string", definition: "" });
  await check(bytes(subject("bytes")), { type: "bytes", definition: "" });
  await check(int64(subject("int64")), { type: "number", definition: "" });
  await check(json(subject("json"), { schema: definition }), { type: "json_schema", definition: definition as never });
  await check(json(subject("any")), { type: "json_schema", definition: {} as never });
  await check(text(subject("parts")), { type: "string", definition: "" }, 2);
}

/** `schemas.ofTopic`. */
export const schemaOfTopicCases: Case[] = [
  {
    name: "schemas.ofTopic() returns the schema of a topic's subject",
    run: checkReportedSchema,
  },
  {
    name: "schemas.ofTopic() returns undefined for a topic without a subject",
    async run({ connect, topic }) {
      const { createProducer, schemas } = connect();
      await createProducer({ topic: topic(), schema: bytes() });
      equal(await schemas.ofTopic(topic()), undefined);
    },
  },
  {
    name: "schemas.ofTopic() fails with TOPIC_NOT_FOUND for an unknown topic",
    run: async ({ connect, topic }) => equal(await codeOf(connect().schemas.ofTopic(topic())), "TOPIC_NOT_FOUND"),
  },
];
