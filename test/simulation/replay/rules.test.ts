// Both replays share one publisher, so each of its rules is tested on both.

import { expect } from "vitest";
import { denied, failure, setUp, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const [topic, deadLetterTopic] = ["/default/orders", "/default/dead-orders"];
const subject = "orders-value";
const paths = ["function", "admin"] as const;
type Path = (typeof paths)[number];

async function start(sim: Simulation, path: Path) {
  const fixture = await setUp(sim);
  const { app, danube, admin } = fixture;
  const subscriptions = [{ name: "dead-letters" }];
  await danube.createProducer({ topic: deadLetterTopic, subscriptions });
  return {
    ...fixture,
    /** Writes a dead letter as a broker does: without an ID or a schema. */
    async write(text: string, { from = topic, subscription = "billing", key = undefined as string | undefined } = {}) {
      const attributes = { "x-original-topic": from, "x-original-subscription": subscription };
      await fixture.cluster.publish(deadLetterTopic, text, { key, attributes });
    },
    async replay(options: { consumersRunning?: boolean } = {}, subscription = "billing") {
      await (path === "function"
        ? app.modules.replayDeadLetters(danube, deadLetterTopic, options)
        : admin.subscriptions.replayDeadLetters(topic, subscription, { deadLetterTopic, ...options }));
    },
  };
}

/** Registers version 1, and has the client dead-letter one message, which has that version if `isTagged`. */
async function failOne(
  { danube }: Awaited<ReturnType<typeof start>>,
  type: "avro" | "json_schema",
  isTagged = true,
): Promise<() => Promise<unknown>> {
  const definitionOf = (...names: string[]) =>
    type === "avro"
      ? { type: "record", name: "Order", fields: names.map((name) => ({ name, type: "int", default: 0 })) }
      : { title: names.join() };
  await danube.schemas.register(subject, { type, definition: definitionOf("a") });
  const schema = { subject, type, register: false, encode: (bytes: Uint8Array) => bytes } as const;
  const tagged = await danube.createProducer({ topic, schema, subscriptions: [{ name: "billing" }] });
  await (isTagged ? tagged : await danube.createProducer({ topic })).send(Uint8Array.of(0x32));
  const billing = await danube.subscribe({ topic, subscription: "billing", deadLetter: deadLetterTopic });
  await billing.run(() => Promise.reject("down"), { limit: 1, retries: 0 });
  return () => danube.schemas.register(subject, { type, definition: definitionOf("b", "a") });
}

scenario.each(paths)("%s: a non-reliable topic needs consumersRunning", async (sim, path) => {
  const { danube, cluster, write, replay } = await start(sim, path);
  const billing = await danube.subscribe({ topic, subscription: "billing", create: { dispatch: "non-reliable" } });
  await write("order");
  await expect(replay()).rejects.toMatchObject(failure("DISPATCH_MISMATCH", /"consumersRunning"/));
  expect(cluster.messages(topic)).toEqual([]);
  await replay({ consumersRunning: true });
  expect(await billing.run(() => {}, { forMs: shortWaitMs })).toMatchObject({ handled: 1 });
});

scenario.each(paths)("%s: consumersRunning does not vouch for a missing subscription", async (sim, path) => {
  const { danube, cluster, write, replay } = await start(sim, path);
  await danube.createProducer({ topic });
  await write("order");
  await replay({ consumersRunning: true }).catch((error) => expect(error.code).toBe("TOPIC_NOT_FOUND"));
  expect(cluster.messages(topic)).toEqual([]);
});

scenario.each(paths)("%s: finds a subscription with a slash in its name", async (sim, path) => {
  const { danube, cluster, write, replay } = await start(sim, path);
  await danube.subscribe({ topic, subscription: "team/billing", create: { dispatch: "reliable" } });
  await write("order", { subscription: "team/billing" });
  await replay({}, "team/billing");
  expect(cluster.messages(topic)).toHaveLength(1);
});

scenario.each(paths)("%s: routes by key if the original partition no longer exists", async (sim, path) => {
  const { danube, cluster, write, replay } = await start(sim, path);
  const { send } = await danube.createProducer({ topic, partitions: 3, subscriptions: [{ name: "billing" }] });
  const { partition = 0 } = await send("new", { key: "ada" });
  const other = (partition + 1) % 3;
  await write("not partitioned", { key: "ada" });
  await write("removed", { key: "ada", from: `${topic}-part-3` });
  await write("kept", { key: "ada", from: `${topic}-part-${other}` });
  await replay();
  const textsOf = (index: number) => cluster.messages(`${topic}-part-${index}`).map(({ text }) => text);
  expect([partition, other, (other + 1) % 3].map(textsOf)).toEqual([
    ["new", "not partitioned", "removed"],
    ["kept"],
    [],
  ]);
});

scenario.each(paths)("%s: keeps the version of a dead letter after its subject has been deleted", async (sim, path) => {
  const fixture = await start(sim, path);
  await failOne(fixture, "avro");
  await fixture.danube.schemas.deleteSubject(subject);
  await fixture.replay();
  expect(fixture.cluster.messages(topic).map(({ schemaVersion }) => schemaVersion)).toEqual([1, 1]);
});

/** The response for a version that the official CLI has deleted permanently. */
const removedVersion = { rpc: "GetSchema", code: 5, message: `version 1 of subject '${subject}' not found` } as const;

scenario.each(paths)("%s: keeps an Avro dead letter whose version has been removed", async (sim, path) => {
  const fixture = await start(sim, path);
  await (await failOne(fixture, "avro"))();
  fixture.cluster.fault(removedVersion);
  await expect(fixture.replay()).rejects.toMatchObject(failure("SCHEMA_NOT_FOUND", /version 1 of orders-value/));
  expect(fixture.cluster.messages(topic)).toHaveLength(1);
});

scenario.each(paths)("%s: omits a removed version of another format", async (sim, path) => {
  const fixture = await start(sim, path);
  await (await failOne(fixture, "json_schema"))();
  fixture.cluster.fault(removedVersion);
  await fixture.replay();
  expect(fixture.cluster.messages(topic).map(({ schemaVersion }) => schemaVersion)).toEqual([1, undefined]);
});

scenario.each(paths)("%s: infers the version only if the writer does not record one", async (sim, path) => {
  const fixture = await start(sim, path);
  await failOne(fixture, "json_schema", false);
  await fixture.write("2");
  await fixture.replay();
  expect(fixture.cluster.messages(topic).map(({ schemaVersion }) => schemaVersion)).toEqual([undefined, undefined, 1]);
});

scenario.each(paths)("%s: needs no ManageSchema", async (sim, path) => {
  const fixture = await start(sim, path);
  await (await failOne(fixture, "avro"))();
  await fixture.write("2");
  for (const rpc of ["GetSchema", "GetLatestSchema", "ListVersions", "GetTopicSchemaConfig"] as const) {
    fixture.cluster.fault({ rpc, ...denied, times: 100 });
  }
  await fixture.replay();
  expect(fixture.cluster.messages(topic).map(({ schemaVersion }) => schemaVersion)).toEqual([1, 1, undefined]);
});
