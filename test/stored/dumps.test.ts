import { expect, test } from "vitest";
import { avro } from "../../src/entries/avro.ts";
import { run } from "../support/command.ts";
import { createFixture } from "../support/fixture.ts";
import { withoutGeneratedId } from "../support/predictable-sends.ts";
import { restoreSchemas, type StoredSchema, stored, storedText, take } from "../support/stored.ts";

const topic = "/default/copy";

/** Publishes a stored `consume --json` dump to an empty cluster, and checks every payload, key and attribute. */
async function copy(file: string) {
  const { broker, danube } = await createFixture();
  await broker.createTopic(topic);
  const dump = storedText(file);
  const { code, stderr } = await run(["produce", topic, "--json", "--quiet", "--broker", broker.urls.join()], dump);
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  const lines = dump
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  const messages = broker.messages(topic);
  const copied = messages.map(({ payload, key, attributes }) => ({
    bytes: [...payload],
    key,
    attributes: withoutGeneratedId(attributes),
  }));
  expect(copied).toEqual(
    lines.map(({ payload, payloadBase64, key, attributes, time }) => ({
      bytes: [...(payload === undefined ? Buffer.from(payloadBase64, "base64") : Buffer.from(payload))],
      key,
      attributes: { ...attributes, "x-original-publish-time": time },
    })),
  );
  return { danube, lines, messages };
}

test("publishes the text and binary messages in a dump", async () => {
  const { messages } = await copy("dumps/text-and-binary.jsonl");
  expect(messages).toHaveLength(3);
});

test("registers the schema in a dump that has no schema history", async () => {
  const { danube, messages } = await copy("dumps/schema.jsonl");
  const { schemaId, ...latest } = await danube.schemas.latest("documents");
  expect(latest).toMatchObject({ type: "json_schema", version: 1, definition: '{"type":"object"}' });
  expect(messages).toMatchObject([{ schemaId, schemaVersion: 1 }]);
});

test("restores the schema versions and the compatibility mode in a dump", async () => {
  const { danube, lines, messages } = await copy("dumps/schema-history.jsonl");
  const { schemaId, compatibility, definition } = await danube.schemas.latest("users");
  expect(compatibility).toBe("forward");
  expect(messages).toMatchObject([3, 1, 3].map((schemaVersion) => ({ schemaId, schemaVersion })));
  const { earlier, ...last } = lines[0].schema;
  expect(await Promise.all([1, 2, 3].map((version) => danube.schemas.get(schemaId, version)))).toMatchObject([
    ...earlier,
    last,
  ]);

  const { fields, ...record } = JSON.parse(definition);
  const reader = { ...record, fields: [fields[0], { ...fields[1], default: "" }, { ...fields[2], default: 0 }] };
  const schema = avro("users", { schema: reader, encoding: "datum" });
  const users = await danube.subscribe({ topic, subscription: "s", from: "beginning", schema });
  expect((await take(users, 3)).map(({ payload }) => payload)).toEqual([
    { id: 0, name: "Ada", age: 36 },
    { id: 100, name: "", age: 0 },
    { id: 200, name: "Ada", age: 36 },
  ]);
});

test("encodes the decimal strings in a dump to the original bytes", async () => {
  type StoredDecimals = { schemas: StoredSchema[]; payloadsBase64: string[] };
  const { schemas, payloadsBase64 } = stored<StoredDecimals>("dumps/decimals-source.json");
  const { broker, danube } = await createFixture();
  await restoreSchemas(danube, schemas);
  await broker.createTopic(topic);
  const flags = ["--json", "--quiet", "--schema", "avro:payments", "--avro-encoding", "datum"];
  const dump = storedText("dumps/decimals.jsonl");
  const { code, stderr } = await run(["produce", topic, ...flags, "--broker", broker.urls.join()], dump);
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  expect(broker.messages(topic).map(({ payload }) => Buffer.from(payload).toString("base64"))).toEqual(payloadsBase64);
});
