import { Code } from "@connectrpc/connect";
import { describe, expect, test } from "vitest";
import { connectAdmin } from "../../../src/entries/admin.ts";
import { type Fixture, failure, startFixture } from "./registry.ts";

// Expected values are the responses of a real Danube 0.23.0 to the same calls.

const topic = "/default/orders";
const unbound = { schemaSubject: "", validationPolicy: "none", enablePayloadValidation: false, schemaId: 0n };

const configOf = (fixture: Fixture, topicName = topic) => fixture.registry.getTopicSchemaConfig({ topicName });
const configure = (fixture: Fixture, schemaSubject: string, validationPolicy = "enforce", topicName = topic) =>
  fixture.registry.configureTopicSchema({ topicName, schemaSubject, validationPolicy, enablePayloadValidation: true });
const setPolicy = (fixture: Fixture, validationPolicy: string, topicName = topic) =>
  fixture.registry.updateTopicValidationPolicy({ topicName, validationPolicy });

/** A standalone broker with the subjects a (ID 1) and b (ID 2). */
async function prepared(): Promise<Fixture> {
  const fixture = await startFixture();
  await fixture.register("a", "number");
  await fixture.register("b", "string");
  return fixture;
}

describe("producers", () => {
  test("a producer binds the topic that it creates, and later producers must use the same subject", async () => {
    await using fixture = await prepared();
    await fixture.produce(topic, { subject: "a" });
    expect(await configOf(fixture)).toMatchObject({ ...unbound, schemaSubject: "a", schemaId: 1n });
    await fixture.produce(topic, { subject: "a", name: "same" });
    await fixture.produce(topic, { name: "without" });
    expect(await failure(fixture.produce(topic, { subject: "b" }))).toEqual([
      Code.FailedPrecondition,
      "topic '/default/orders' uses schema subject 'a', not 'b'",
    ]);
    expect((await failure(fixture.produce(topic, { subject: "b", reliable: true })))[1]).toContain("reliable dispatch");
  });

  test("a producer does not bind an existing topic, and its subject need not exist", async () => {
    await using fixture = await prepared();
    await fixture.produce(topic);
    await fixture.produce(topic, { subject: "a" });
    await fixture.produce(topic, { subject: "c" });
    expect(await configOf(fixture)).toMatchObject(unbound);
  });

  test("a topic that cannot be bound is created anyway", async () => {
    await using fixture = await prepared();
    await fixture.registry.deleteSubject({ subject: "a" });
    expect(await failure(fixture.produce(topic, { subject: "a" }))).toEqual([
      Code.Internal,
      "The broker unable to post the topic to metadata store, due to error: schema subject 'a' is not registered; register it first with `danube schema register`",
    ]);
    await fixture.produce(topic, { subject: "a" });
    expect(await configOf(fixture)).toMatchObject(unbound);
  });

  test("a new partition keeps the binding of its topic", async () => {
    await using fixture = await prepared();
    await fixture.produce(`${topic}-part-0`, { subject: "a" });
    await setPolicy(fixture, "warn");
    await fixture.produce(`${topic}-part-1`, { subject: "a" });
    const [, message] = await failure(fixture.produce(`${topic}-part-2`, { subject: "b" }));
    expect(message).toContain("topic '/default/orders-part-2' is already bound to schema subject 'a'");
    for (const name of [topic, `${topic}-part-1`, `${topic}-part-9`]) {
      expect(await configOf(fixture, name)).toMatchObject({ schemaSubject: "a", validationPolicy: "warn" });
    }
  });
});

describe("settings", () => {
  test("updates the schema settings of a topic", async () => {
    await using fixture = await prepared();
    await fixture.produce(topic, { subject: "a" });
    expect((await configure(fixture, "b", "warn", "orders")).message).toBe(
      "topic '/default/orders' bound to schema subject 'b', validation policy 'warn', payload validation enabled",
    );
    expect(await configOf(fixture)).toMatchObject({ schemaSubject: "b", schemaId: 2n, enablePayloadValidation: true });
    expect((await setPolicy(fixture, "enforce")).message).toBe(
      "topic '/default/orders': validation policy 'enforce', payload validation disabled",
    );
    expect(await configOf(fixture)).toMatchObject({ schemaSubject: "b", validationPolicy: "enforce" });
  });

  test("rejects invalid policies, unknown subjects, unknown topics and partitions", async () => {
    await using fixture = await prepared();
    await fixture.produce(`${topic}-v2-part-0`);
    expect(await failure(configure(fixture, "c", "WARN"))).toEqual([
      Code.InvalidArgument,
      "invalid validation policy 'WARN'; use none, warn, or enforce",
    ]);
    expect(await failure(configure(fixture, "c"))).toEqual([Code.NotFound, "subject 'c' not found"]);
    const noTopic = [Code.NotFound, "topic '/default/orders' not found"];
    expect(await failure(configure(fixture, "a"))).toEqual(noTopic);
    expect(await failure(setPolicy(fixture, "warn"))).toEqual(noTopic);
    expect(await failure(configOf(fixture))).toEqual(noTopic);
    expect(await failure(configure(fixture, "a", "warn", `${topic}-v2-part-0`))).toEqual([
      Code.InvalidArgument,
      "'/default/orders-v2-part-0' is a partition; configure the schema of the base topic '/default/orders-v2'",
    ]);
    expect(await failure(setPolicy(fixture, "warn", `${topic}-v2`))).toEqual([
      Code.FailedPrecondition,
      "topic '/default/orders-v2' has no schema subject; bind one first with `danube topic schema configure`",
    ]);
    await fixture.registry.deleteSubject({ subject: "a" });
    expect(await failure(configure(fixture, "a"))).toEqual([Code.NotFound, "subject 'a' has no active versions"]);
  });

  test("a deleted topic loses its binding", async () => {
    await using fixture = await prepared();
    await fixture.produce(topic, { subject: "a" });
    await using admin = connectAdmin(fixture.broker.adminUrl);
    await admin.topics.delete(topic);
    await fixture.produce(topic);
    expect(await configOf(fixture)).toMatchObject(unbound);
  });

  test("the last active version of a bound subject can be deleted permanently only by force", async () => {
    await using fixture = await prepared();
    const { registry } = fixture;
    const request = { subject: "c", permanent: true };
    await fixture.register("c", "avro", '"int"');
    await fixture.register("c", "avro", '"long"');
    await fixture.produce(`${topic}-part-0`, { subject: "c" });
    await fixture.produce("/default/bills", { subject: "c" });
    await registry.deleteSchemaVersion({ ...request, version: 1 });
    const inUse = [
      Code.FailedPrecondition,
      "subject 'c' is used by topics /default/bills, /default/orders; rebind them first, or pass force",
    ];
    expect(await failure(registry.deleteSchemaVersion({ ...request, version: 2 }))).toEqual(inUse);
    expect(await failure(registry.deleteSubject(request))).toEqual(inUse);
    await registry.deleteSubject({ subject: "c" });
    await registry.deleteSubject({ ...request, force: true });
    expect(await configOf(fixture)).toMatchObject({ schemaSubject: "c", schemaId: 0n });
  });
});

describe("validation policies", () => {
  const invalid: [payload: string, id: bigint | undefined, version: number | undefined, reason: string][] = [
    ["1", undefined, undefined, "message has no schema_id (topic subject 'a')"],
    ["1", 1n, undefined, "message has no schema_version; required under the enforce policy"],
    ["1", 9n, 1, "schema_id 9 version 1 is not registered"],
    ["1", 1n, 2, "schema_id 1 version 2 is not registered"],
    ["1", 2n, 1, "schema_id 2 belongs to subject 'b', the topic requires 'a'"],
    ["x", 1n, 1, "invalid number 'x'"],
  ];

  test('"enforce" rejects invalid messages on every partition, and checks payloads only on request', async () => {
    await using fixture = await prepared();
    const send = await fixture.produce(`${topic}-part-1`);
    await configure(fixture, "a");
    await send("1", 1n, 1);
    for (const [payload, id, version, reason] of invalid) {
      const expected = [Code.InvalidArgument, `schema validation failed: ${reason}`];
      expect(await failure(send(payload, id, version))).toEqual(expected);
    }
    await setPolicy(fixture, "enforce");
    await send("x", 1n, 1);
  });

  test.each(["none", "warn"])('"%s" accepts every message', async (policy) => {
    await using fixture = await prepared();
    const send = await fixture.produce(topic);
    await configure(fixture, "a", policy);
    for (const [payload, id, version] of invalid) {
      await expect(send(payload, id, version)).resolves.toBeDefined();
    }
  });

  test("a topic remembers a deleted version until it is bound to another subject", async () => {
    await using fixture = await prepared();
    const send = await fixture.produce(topic, { subject: "a" });
    await setPolicy(fixture, "enforce");
    await send("1", 1n, 1);
    await fixture.registry.deleteSubject({ subject: "a", permanent: true, force: true });
    await send("1", 1n, 1);
    await fixture.registry.updateTopicValidationPolicy({
      topicName: topic,
      validationPolicy: "enforce",
      enablePayloadValidation: true,
    });
    expect((await failure(send("1", 1n, 1)))[1]).toContain("version 1 of subject 'a' not found");
    await configure(fixture, "b");
    expect((await failure(send("1", 1n, 1)))[1]).toContain("schema_id 1 version 1 is not registered");
  });
});

test("every broker of a cluster serves a topic's settings, which survive a move", async () => {
  await using fixture = await startFixture({ brokers: 2, loadMs: 1 });
  await fixture.register("a", "string");
  const creating = await failure(fixture.produce(topic, { subject: "a", reliable: true }));
  expect(creating[1]).toContain("The topic metadata was created");
  const other = 1 - (fixture.broker.topics()[0]?.owner as number);
  await fixture.registryAt(other).updateTopicValidationPolicy({ topicName: topic, validationPolicy: "enforce" });
  await fixture.broker.moveTopic(topic, other);
  const send = await fixture.produce(topic, { reliable: true, at: other });
  expect((await failure(send("x")))[1]).toContain("message has no schema_id (topic subject 'a')");
});
