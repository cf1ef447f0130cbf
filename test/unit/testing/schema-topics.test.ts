import { Code } from "@connectrpc/connect";
import { describe, expect, test } from "vitest";
import { connectAdmin } from "../../../src/entries/admin.ts";
import { type Fixture, failure, integer, object, startFixture, text } from "./registry.ts";

// Scenarios from the broker's tests (topic_schema_config.rs, schema_version_selection.rs), with the responses of a real
// Danube 0.15.1.

const topic = "/default/orders";

const configOf = (fixture: Fixture, i = 0) => fixture.registryAt(i).getTopicSchemaConfig({ topicName: topic });
const configure = (fixture: Fixture, subject: string, policy = "enforce", payloads = false, i = 0) =>
  fixture.registryAt(i).configureTopicSchema({
    topicName: topic,
    schemaSubject: subject,
    validationPolicy: policy,
    enablePayloadValidation: payloads,
  });

/** A standalone broker with the subjects a and b, and the topic. */
async function prepared(): Promise<Fixture> {
  const fixture = await startFixture();
  await fixture.register("a", "json", object({ a: text }));
  await fixture.register("b", "json", object({ b: integer }));
  await fixture.produce(topic);
  return fixture;
}

describe("the first producer", () => {
  test("assigns the producer's subject to a topic only if the topic already exists", async () => {
    await using fixture = await startFixture();
    await fixture.register("a", "string");
    await fixture.produce(topic, { subject: "a" });
    expect(await configOf(fixture)).toMatchObject({ schemaSubject: "", validationPolicy: "warn", schemaId: 0n });
    await fixture.produce(topic, { subject: "a", name: "second" });
    // A real broker also returns ID 0.
    expect(await configOf(fixture)).toMatchObject({ schemaSubject: "a", enablePayloadValidation: false, schemaId: 0n });
    await fixture.produce(topic, { subject: "a", name: "third" });
  });

  test("rejects a later producer that uses a different subject", async () => {
    await using fixture = await prepared();
    await fixture.produce(topic, { subject: "a" });
    expect(await failure(fixture.produce(topic, { subject: "b" }))).toEqual([
      Code.FailedPrecondition,
      "Topic '/default/orders' uses schema subject 'a', cannot use 'b'. Only admin can change topic schema.",
    ]);
    await fixture.produce(topic, { name: "without" });
  });

  test("rejects a producer whose subject is not registered", async () => {
    await using fixture = await prepared();
    const reason = (subject: string) =>
      `Failed to assign schema '${subject}' to topic '/default/orders': Schema subject '${subject}' not found in registry. Please register schema first.. Ensure schema is registered first.`;
    expect(await failure(fixture.produce(topic, { subject: "c" }))).toEqual([Code.FailedPrecondition, reason("c")]);
    // The subject is registered, but topics cannot find a name that starts with a slash.
    await fixture.register("/slashed", "string");
    expect(await failure(fixture.produce(topic, { subject: "/slashed" }))).toEqual([
      Code.FailedPrecondition,
      reason("/slashed"),
    ]);
  });

  test("checks the dispatch strategy before the schema subject", async () => {
    await using fixture = await prepared();
    const [, reason] = await failure(fixture.produce(topic, { subject: "c", reliable: true }));
    expect(reason).toBe("Producer requested dispatch strategy does not match topic strategy");
  });

  test("allows producers to use different versions of the same subject", async () => {
    await using fixture = await prepared();
    const { schemaId } = await fixture.register("a", "json", object({ a: text, more: text }));
    const producer = await fixture.produce(topic, { subject: "a", name: "one" });
    const two = await fixture.produce(topic, { subject: "a", name: "two" });
    await producer("{}", schemaId, 1);
    await two("{}", schemaId, 2);
    expect(fixture.broker.messages(topic)).toMatchObject([
      { producer: "one", schemaId, schemaVersion: 1 },
      { producer: "two", schemaId, schemaVersion: 2 },
    ]);
  });
});

describe("topic schema settings", () => {
  test("updates the schema settings of a topic", async () => {
    await using fixture = await prepared();
    expect(await configure(fixture, "a", "Enforce", true)).toMatchObject({
      success: true,
      message:
        "Topic '/default/orders' configured with schema 'a', validation policy 'Enforce', payload validation enabled",
    });
    expect(await configOf(fixture)).toMatchObject({
      schemaSubject: "a",
      validationPolicy: "enforce",
      enablePayloadValidation: true,
    });
    const update = { topicName: topic, validationPolicy: "NONE" };
    expect(await fixture.registry.updateTopicValidationPolicy(update)).toMatchObject({
      success: true,
      message: "Validation policy updated to 'None', payload validation disabled",
    });
    expect(await configOf(fixture)).toMatchObject({ schemaSubject: "a", validationPolicy: "none" });
    // The admin call may change the subject.
    await configure(fixture, "b");
    expect(await configOf(fixture)).toMatchObject({ schemaSubject: "b" });
  });

  test("rejects invalid policies, unknown subjects and unknown topics", async () => {
    await using fixture = await prepared();
    expect(await failure(configure(fixture, "a", "strict"))).toEqual([
      Code.InvalidArgument,
      "Invalid validation policy: 'strict'. Must be 'none', 'warn', or 'enforce'",
    ]);
    expect(await failure(configure(fixture, "c"))).toEqual([
      Code.NotFound,
      "Schema subject 'c' not found in registry: Schema metadata not found for subject: c",
    ]);
    await fixture.register("/slashed", "string");
    expect(await failure(configure(fixture, "/slashed"))).toEqual([
      Code.Internal,
      "Failed to set schema subject '/slashed': Schema subject '/slashed' not found in registry. Please register schema first.",
    ]);
    const unknownTopicConfig = { topicName: "/default/none", schemaSubject: "a", validationPolicy: "warn" };
    const notOwnerError = [Code.NotFound, "Topic '/default/none' not found on this broker"];
    expect(await failure(fixture.registry.configureTopicSchema(unknownTopicConfig))).toEqual(notOwnerError);
    expect(await failure(fixture.registry.updateTopicValidationPolicy(unknownTopicConfig))).toEqual(notOwnerError);
    expect(await failure(fixture.registry.getTopicSchemaConfig(unknownTopicConfig))).toEqual(notOwnerError);
  });

  test("applies a validation policy even if the update fails because the topic has no subject", async () => {
    await using fixture = await prepared();
    const update = fixture.registry.updateTopicValidationPolicy({ topicName: topic, validationPolicy: "enforce" });
    expect(await failure(update)).toEqual([
      Code.FailedPrecondition,
      "Topic '/default/orders' has no schema subject configured. Use ConfigureTopicSchema first.",
    ]);
    expect(await configOf(fixture)).toMatchObject({ schemaSubject: "", validationPolicy: "enforce" });
    const send = await fixture.produce(topic);
    expect(await failure(send("x", 1n))).toEqual([
      Code.PermissionDenied,
      "Unable to publish the message: Topic /default/orders requires schema but none is configured",
    ]);
  });
});

describe("validation policies", () => {
  test('the "enforce" policy rejects missing, unknown and mismatched schema IDs', async () => {
    await using fixture = await prepared();
    const { schemaId: a } = await fixture.register("a", "json", object({ a: text }));
    const { schemaId: b } = await fixture.register("b", "json", object({ b: integer }));
    await configure(fixture, "a");
    const send = await fixture.produce(topic);
    await send("x", a, 1);
    const expectedError = (reason: string) => [Code.PermissionDenied, `Unable to publish the message: ${reason}`];
    expect(await failure(send("x"))).toEqual(
      expectedError("Message missing schema_id for topic /default/orders (expected subject: a)"),
    );
    expect(await failure(send("x", 99n))).toEqual(expectedError("Schema ID 99 not found in registry"));
    const mismatch = `message schema_id=${b} belongs to subject 'b', but topic requires 'a'`;
    expect(await failure(send("x", b))).toEqual(
      expectedError(`Schema subject mismatch for topic /default/orders: ${mismatch}`),
    );
    expect(fixture.broker.messages(topic)).toHaveLength(1);
    // A cached schema ID is rejected after the topic's subject changes.
    await configure(fixture, "b");
    expect((await failure(send("x", a, 1)))[1]).toContain(`message schema_id=${a} belongs to subject 'a'`);
  });

  test('the "warn" policy rejects only unknown schema IDs and invalid payloads', async () => {
    await using fixture = await prepared();
    const { schemaId: b } = await fixture.register("b", "json", object({ b: integer }));
    const { schemaId: stringSchemaId } = await fixture.register("words", "string");
    await configure(fixture, "words", "warn", true);
    const send = await fixture.produce(topic);
    await send("x");
    await send("x", b);
    expect((await failure(send("x", 99n)))[1]).toBe(
      "Unable to publish the message: Schema ID 99 not found in registry",
    );
    expect((await failure(send(new Uint8Array([0x61, 0xff]), stringSchemaId)))[1]).toMatch(
      /^Unable to publish the message: Payload validation failed: Invalid UTF-8 string: /,
    );
  });

  test('the "none" policy accepts every message', async () => {
    await using fixture = await prepared();
    await configure(fixture, "a", "none", true);
    const send = await fixture.produce(topic);
    await send("{", 99n);
  });

  test("validates the schema before checking the producer", async () => {
    await using fixture = await prepared();
    await fixture.produce("/default/other");
    await configure(fixture, "a");
    const stray = await fixture.produce("/default/other", { name: "stray" });
    await stray("x");
    const send = await fixture.produce(topic);
    await fixture.broker.unloadTopic("/default/other");
    expect((await failure(send("x")))[1]).toContain("Message missing schema_id");
  });
});

test("keeps schema settings when a topic is deleted and recreated", async () => {
  await using fixture = await prepared();
  await configure(fixture, "a");
  await using admin = connectAdmin(fixture.broker.adminUrl);
  expect(await admin.topics.delete(topic)).toBe(true);
  await admin.topics.create(topic, { dispatch: "reliable" });
  expect(await configOf(fixture)).toMatchObject({ schemaSubject: "a", validationPolicy: "enforce" });
});

describe("in a cluster", () => {
  /** A reliable topic with its owner. */
  async function cluster(): Promise<{ fixture: Fixture; owner: () => number }> {
    const fixture = await startFixture({ brokers: 2, loadMs: 1, failoverMs: 50 });
    await fixture.register("a", "string");
    const creating = await failure(fixture.produce(topic, { subject: "a", reliable: true }));
    expect(creating[1]).toContain("The topic metadata was created");
    return { fixture, owner: () => fixture.broker.topics()[0]?.owner as number };
  }

  test("shares schemas between brokers, but not topic schema settings", async () => {
    const { fixture, owner } = await cluster();
    await using _ = fixture;
    for (const i of [0, 1]) {
      expect(await fixture.registryAt(i).getLatestSchema({ subject: "a" })).toMatchObject({ version: 1 });
    }
    await fixture.produce(topic, { subject: "a", reliable: true, at: owner() });
    expect(await configOf(fixture, owner())).toMatchObject({ schemaSubject: "a" });
    expect(await failure(configOf(fixture, 1 - owner()))).toEqual([
      Code.NotFound,
      "Topic '/default/orders' not found on this broker",
    ]);
  });

  test("loses the subject that a producer assigned when the topic moves to another broker", async () => {
    const { fixture, owner } = await cluster();
    await using _ = fixture;
    await fixture.produce(topic, { subject: "a", reliable: true, at: owner() });
    await fixture.broker.moveTopic(topic, 1 - owner());
    await fixture.produce(topic, { reliable: true, at: owner() });
    expect(await configOf(fixture, owner())).toMatchObject({ schemaSubject: "", validationPolicy: "warn" });
  });

  test("restores configured schema settings after a topic move and after a broker crash", async () => {
    const { fixture, owner } = await cluster();
    await using _ = fixture;
    await fixture.produce(topic, { reliable: true, at: owner() });
    await configure(fixture, "a", "enforce", true, owner());
    await fixture.broker.moveTopic(topic, 1 - owner());
    const expected = { schemaSubject: "a", validationPolicy: "enforce", enablePayloadValidation: true };
    await expect.poll(() => configOf(fixture, owner()).catch(() => undefined)).toMatchObject(expected);
    const killed = owner();
    await fixture.broker.kill(killed);
    await expect.poll(() => owner()).toBe(1 - killed);
    await expect.poll(() => configOf(fixture, owner()).catch(() => undefined)).toMatchObject(expected);
  });
});
