import { expect, test } from "vitest";
import { avro } from "../../src/entries/avro.ts";
import { double, int64 } from "../../src/entries/main.ts";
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

/** Publishes a stored dump, whose messages may be converted. */
async function publish(file: string, ...flags: string[]) {
  const { broker, danube } = await createFixture();
  await broker.createTopic(topic);
  const connection = ["--broker", broker.urls.join()];
  const { code, stderr } = await run(
    ["produce", topic, "--json", "--quiet", ...connection, ...flags],
    storedText(file),
  );
  expect(code, stderr).toBe(0);
  const consume = (...flags: string[]) => run(["consume", topic, "--from", "beginning", ...connection, ...flags]);
  return { danube, stderr, consume, messages: broker.messages(topic) };
}

test("publishes every Avro encoding as a datum, and what would lose a field without its schema ID", async () => {
  const { danube, stderr, messages, consume } = await publish("dumps/avro-encodings.jsonl");
  const { schemaId, definition } = await danube.schemas.latest("shop%2Fpayments");
  const payment = { id: 2n ** 60n + 1n, amount: "12.30", referrer: "mail ✓" };
  const datum = [...avro("payments", { schema: definition }).encode(payment)];
  expect(messages.slice(0, 4).map(({ key, payload, schemaId }) => [key, [...payload], schemaId])).toEqual(
    ["datum", "container", "json", "plain-json"].map((key) => [key, datum, schemaId]),
  );
  expect(messages[4]?.schemaId).toBeUndefined();
  expect(Buffer.from(messages[4]?.payload ?? []).toString("latin1")).toMatch(/^Obj.*unregistered/s);
  expect(stderr).toMatch(/using shop%2Fpayments\n.*without a schema ID\n$/);

  // The topic has no subject, so each message is decoded by its schema ID.
  const printed = await consume("--schema", "topic", "--count", "5");
  expect(printed.stdout).toBe('{"id":1152921504606846977,"amount":"12.30","referrer":"mail ✓"}\n'.repeat(4));
  expect(printed).toMatchObject({ code: 1, stderr: expect.stringContaining("has no schema ID") });
});

test.each([
  ["doubles", "double", double("s"), ["20.2", "-3", "21.53125"]],
  ["integers", "int64", int64("s"), ["42", "-1", "9223372036854775807"]],
])("publishes binary %s unchanged, or as text with --schema %s", async (name, kind, { decode }, texts) => {
  const lines = `${texts.join("\n")}\n`;
  const unchanged = await publish(`dumps/binary-${name}.jsonl`);
  expect(unchanged.messages.map(({ payload }) => [payload.length, String(decode?.(payload))])).toEqual(
    texts.map((text) => [8, text]),
  );
  expect(unchanged.stderr).toMatch(/^danube: binary numbers .* pass --schema int64:.*\n$/);
  expect((await unchanged.consume("--schema", kind, "--count", "3")).stdout).toBe(lines);
  expect((await unchanged.consume("--schema", "topic", "--count", "3")).stderr).toContain("pass --schema int64");

  const converted = await publish(`dumps/binary-${name}.jsonl`, "--schema", `${kind}:numbers`);
  expect(converted.messages.map(({ text }) => text)).toEqual(texts);
  expect((await converted.consume("--schema", "topic", "--count", "3")).stdout).toBe(lines);
});
