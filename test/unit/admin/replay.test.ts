import { expect, onTestFinished, test, vi } from "vitest";
import { replay as replayLog } from "../../../src/admin/replay.ts";
import type { ReplayOptions } from "../../../src/entries/admin.ts";
import { json } from "../../../src/entries/main.ts";
import { createFixture, denied, failure } from "../../support/fixture.ts";
import { restore, restoreSchemas, type StoredTopic, stored, take } from "../../support/stored.ts";

const [orders, refunds, deadLetterTopic] = ["/default/orders", "/default/refunds", "/default/failed"];
const origin = (topic: string, subscription = "billing") => ({
  "x-original-topic": topic,
  "x-original-subscription": subscription,
});

async function start() {
  const context = await createFixture({ faults: ["replay-drops-key-and-schema"] });
  const { broker, admin, danube } = context;
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  await broker.createTopic(deadLetterTopic);
  return {
    ...context,
    createSubscribed: (topic: string, partitions?: number) =>
      danube.createProducer({ topic, partitions, subscriptions: [{ name: "billing" }, { name: "audit" }] }),
    warnings: () => warn.mock.calls.flat(),
    textsOf: (topic: string) => broker.messages(topic).map(({ text }) => text),
    replay: (topic: string, options: ReplayOptions = {}, subscription = "billing") =>
      admin.subscriptions.replayDeadLetters(topic, subscription, { deadLetterTopic, ...options }),
  };
}

test.each([undefined, "ada"])("replays only the dead letters of its topic and subscription (key %s)", async (key) => {
  const { broker, createSubscribed, replay, textsOf, warnings } = await start();
  await Promise.all([orders, refunds].map((topic) => createSubscribed(topic)));
  const publish = (text: string, attributes: Record<string, string>) =>
    broker.publish(deadLetterTopic, text, { key, attributes });
  await publish("order 1", origin(orders));
  for (let i = 0; i < 120; i++) {
    await publish("refund", origin(refunds));
  }
  await publish("order 2", origin(orders));
  await publish("order 3", origin(orders));
  await publish("audit", origin(orders, "audit"));
  await publish("order 4", origin(orders));
  await publish("refund", origin(refunds));

  expect(await replay(orders, { limit: 2 })).toEqual([{ topic: orders, replayed: 2, missed: 0, next: 122 }]);
  expect(await replay(orders, { from: 122 })).toEqual([{ topic: orders, replayed: 2, missed: 0, next: 126 }]);
  expect(await replay(orders, { from: 126 })).toEqual([{ topic: orders, replayed: 0, missed: 0, next: 126 }]);
  await replay(orders, {}, "audit");
  await replay(refunds);
  expect(textsOf(orders)).toEqual(["order 1", "order 2", "order 3", "order 4", "audit"]);
  expect(textsOf(refunds)).toEqual(Array(121).fill("refund"));
  expect(warnings()).toEqual([]);
});

test("replays each dead letter to its own partition, and reports every partition's offset on failure", async () => {
  const { broker, createSubscribed, replay, textsOf } = await start();
  await createSubscribed(orders, 2);
  const parts = [`${orders}-part-0`, `${orders}-part-1`] as const;
  for (const [i, topic] of [parts[1], parts[0], parts[1]].entries()) {
    await broker.publish(deadLetterTopic, `order ${i}`, { attributes: origin(topic) });
  }
  expect(await replay(orders)).toEqual(parts.map((topic, i) => ({ topic, replayed: i + 1, missed: 0, next: 3 })));
  expect(parts.map(textsOf)).toEqual([["order 1"], ["order 0", "order 2"]]);

  broker.fault({ rpc: "SendMessage", ...denied });
  await expect(replay(orders)).rejects.toMatchObject(
    failure("PERMISSION_DENIED", /part-0: replayed.*part-1: replayed/),
  );
});

test("rejects a topic without dead letters, and skips other messages among dead letters", async () => {
  const { broker, createSubscribed, replay, textsOf, warnings } = await start();
  await createSubscribed(orders);
  await broker.publish(deadLetterTopic, "payment");
  await expect(replay(orders)).rejects.toMatchObject(failure("TOPIC_CONFLICT", /no message .* is a dead letter/));
  expect([textsOf(orders), warnings()]).toEqual([[], []]);

  await broker.publish(deadLetterTopic, "order", { attributes: origin(orders) });
  await replay(orders);
  expect([textsOf(orders), warnings()]).toEqual([["order"], [expect.stringContaining("not dead letters")]]);

  await broker.publish(deadLetterTopic, "another payment");
  expect(await replay(orders, { from: 2 })).toMatchObject([{ replayed: 0, next: 3 }]);
});

test.each([
  { from: undefined, missed: 2 },
  { from: 1, missed: 6 },
  { from: 5, missed: 2 },
])("counts the messages that retention has removed: %j", async ({ from, missed }) => {
  // The embedded broker retains everything. This log starts at offset 5, and loses 6 and 7 during the replay.
  const range = { hasMessages: true, minOffset: 5n, maxOffset: 8n, earliestPublishTime: 1n, latestPublishTime: 1n };
  const invoke = async ({ name }: { name: string }, { startOffset }: { startOffset?: bigint }) =>
    name === "PeekMessages"
      ? { messages: [{ offset: startOffset === 5n ? 5n : 8n, attributes: origin(orders) }] }
      : range;
  const [target, source] = [orders, deadLetterTopic].map((topic) => ({ topic, partitions: 0, invoke }) as never);
  const request = {
    subscription: "billing",
    from,
    limit: 10,
    isBrokerWritten: false,
    republish: async () => undefined,
  };
  expect(await replayLog([{ target: target as never, source }], request)).toEqual([
    { topic: orders, replayed: 2, missed, next: 9 },
  ]);
});

test("without ReadPayload, rejects with PERMISSION_DENIED and replays nothing", async () => {
  const { broker, admin, textsOf, warnings } = await start();
  await broker.createTopic(orders);
  await admin.subscriptions.setFailurePolicy(orders, "billing", { poisonPolicy: "dead-letter", deadLetterTopic });
  await broker.publish(deadLetterTopic, "order", { attributes: origin(orders) });
  broker.fault({ rpc: "PeekMessages", ...denied });
  await expect(admin.subscriptions.replayDeadLetters(orders, "billing")).rejects.toMatchObject(
    failure("PERMISSION_DENIED", /replayed 0 dead letters/),
  );
  expect([textsOf(orders), warnings()]).toEqual([[], []]);
});

test("without Produce, even allSubscriptions replays nothing", async () => {
  const { broker, replay, textsOf } = await start();
  await broker.createTopic(orders);
  await broker.publish(deadLetterTopic, "job", { attributes: origin(orders) });
  broker.fault({ rpc: "CreateProducer", ...denied });
  await expect(replay(orders, { allSubscriptions: true })).rejects.toMatchObject(
    failure("PERMISSION_DENIED", /next offset is 0/),
  );
  expect(textsOf(orders)).toEqual([]);
});

test.each(["none", "enforce"] as const)(
  "replays a dead letter without x-original-schema if the subject has two versions (validation: %s)",
  async (validation) => {
    const { broker, danube, replay, warnings } = await start();
    const { schemas, messages } = stored<StoredTopic>("dead-letters/checkpoint.json");
    await restoreSchemas(danube, schemas);
    const definition = { type: "object", properties: { note: { type: "string" } } };
    await danube.schemas.register("documents", { type: "json_schema", definition });
    const [topic, schema] = ["/default/documents", json("documents")];
    await danube.createProducer({ topic, schema, dispatch: "reliable" });
    await danube.schemas.configureTopic(topic, { subject: "documents", policy: validation });
    const render = await danube.subscribe({ topic, subscription: "render", schema });
    await restore(broker, ...messages);
    if (validation === "enforce") {
      await expect(replay(topic, {}, "render")).rejects.toMatchObject(failure("SCHEMA_REJECTED", /next offset is 0/));
      await danube.schemas.validationPolicy(topic, { policy: "warn" });
    }
    await replay(topic, {}, "render");
    const [message] = await take(render, 1);
    expect([message?.payload, message?.checkpoint?.json()]).toEqual([{ id: 1 }, { page: 70 }]);
    expect(message?.key).toBe("ada");
    expect(warnings()[0]).toContain("without a schema ID");
  },
);

test.each([
  { keepIds: false, ids: 3 },
  { keepIds: undefined, ids: 1 },
  { keepIds: true, ids: 1, partitions: 2 },
  { keepIds: true, ids: 1, deduplicate: true },
  { keepIds: true, ids: 1, deduplicationId: "order 1" },
])(
  "a message that is replayed twice has %j",
  { tags: "sampled" },
  async ({ keepIds, ids, deduplicationId, ...options }) => {
    const { danube, replay } = await start();
    const { send } = await danube.createProducer({ topic: orders, subscriptions: [{ name: "billing" }], ...options });
    const billing = await danube.subscribe({ topic: orders, subscription: "billing", deadLetter: deadLetterTopic });
    const seen = new Set<string>();
    const fail = () => billing.run(({ id }) => seen.add(id) && Promise.reject("declined"), { limit: 1, retries: 0 });
    const { partition } = await send("order", { deduplicationId });
    await fail();
    for (const from of [0, 1]) {
      await replay(partition === undefined ? orders : `${orders}-part-${partition}`, { keepIds, from });
      await fail();
    }
    expect(seen.size).toBe(ids);
  },
);

test("replays nothing that it cannot address to the subscription", async () => {
  const { broker, replay, textsOf } = await start();
  await broker.createTopic(orders);
  await broker.publish(deadLetterTopic, "order", { attributes: origin(orders) });
  await expect(replay(orders)).rejects.toMatchObject(
    failure("TOPIC_NOT_FOUND", /subscription billing .*next offset is 0/),
  );
  expect(textsOf(orders)).toEqual([]);
});

test.each(["keepIds", "consumersRunning"])("rejects a %s that is not a boolean", async (option) => {
  const { replay } = await start();
  await expect(replay(orders, { [option]: "false" })).rejects.toThrow(`"${option}" must be`);
});

test("looks up a dead-letter topic once for all partitions", async () => {
  const { broker, replay } = await start();
  await broker.createTopic(orders, { partitions: 8 });
  const before = broker.calls("ListNamespaceTopics");
  await replay(orders);
  expect(broker.calls("ListNamespaceTopics") - before).toBe(2);
});
