import { describe, expect, test } from "vitest";
import { json } from "../../src/entries/main.ts";
import { firstPositionOf } from "../../src/wire/replay-copy.ts";
import { createFixture } from "../support/fixture.ts";
import { restore, restoreSchemas, type StoredMessage, type StoredTopic, stored, take } from "../support/stored.ts";

const deadLetterTopic = "/default/failed";
const create = { dispatch: "reliable" } as const;
const [schemaV1, schemaV2] = [1, 2].map((version) => ({ schemaId: 1n, version }));

const order = {
  payload: { id: 2 },
  key: "ada",
  checkpoint: undefined,
  origin: {
    topic: "/default/orders",
    partition: 1,
    offset: 1,
    subscription: "billing",
    attempts: 2,
    reason: "Error: no database",
    attributes: { source: "web" },
    schema: schemaV1,
  },
};
const document = {
  payload: { id: 1 },
  key: "ada",
  checkpoint: { page: 70 },
  origin: {
    topic: "/default/documents",
    partition: undefined,
    offset: 0,
    subscription: "render",
    attempts: 1,
    reason: "Error: no font",
    attributes: { source: "web", "x-danube-root-msg-id": "report" },
    schema: schemaV1,
  },
};
const documentV2 = {
  payload: { id: 2 },
  key: undefined,
  checkpoint: undefined,
  origin: { ...document.origin, offset: 1, attributes: {}, schema: schemaV2 },
};

describe.each([
  { file: "basic", letters: [order], origin: order.origin },
  { file: "checkpoint", letters: [document], origin: document.origin },
  { file: "original-schema", letters: [document, documentV2], origin: document.origin },
])("the dead letters in $file", ({ file, letters, origin: { topic, partition, subscription } }) => {
  const { schemas, messages } = stored<StoredTopic>(`dead-letters/${file}.json`);
  const schema = json(String(schemas[0]?.subject));
  const expectedRedeliveries = letters.map(({ payload, key, checkpoint, origin: { attributes } }) => {
    return { payload, key, checkpoint, attributes };
  });

  /** Restores the dead letters, and subscribes to them and to their original topic. */
  async function restored() {
    const { broker, danube, admin } = await createFixture();
    await restoreSchemas(danube, schemas);
    const partitions = partition === undefined ? undefined : 2;
    const { send } = await danube.createProducer({ topic, schema, partitions, ...create });
    const source = await danube.subscribe({ topic, subscription, schema });
    const failed = await danube.subscribe({ topic: deadLetterTopic, subscription: "dead-letters", schema, create });
    await restore(broker, ...messages);
    const redelivered = async () =>
      (await take(source, letters.length)).map(({ payload, key, checkpoint, attributes }) => {
        return { payload, key, checkpoint: checkpoint?.json(), attributes };
      });
    return { broker, admin, send, failed, redelivered };
  }

  test("have their payload, key, origin and schema version", async () => {
    const { failed } = await restored();
    const read = await take(failed, letters.length);
    expect(read.map(({ payload, key, deadLetter }) => ({ payload, key, origin: deadLetter }))).toMatchObject(
      letters.map(({ payload, key, origin }) => ({ payload, key, origin })),
    );
  });

  test("keep their attributes and checkpoint when an application republishes them", async () => {
    const { failed, send, redelivered } = await restored();
    for (const { payload, key, deadLetter } of await take(failed, letters.length)) {
      await send(payload, { key, attributes: deadLetter?.attributes, controlAttributes: "keep" });
    }
    expect(await redelivered()).toMatchObject(expectedRedeliveries);
  });

  test("keep their key, attributes, checkpoint and schema version in replayDeadLetters", async () => {
    const { broker, admin, redelivered } = await restored();
    const target = partition === undefined ? topic : `${topic}-part-${partition}`;
    await admin.subscriptions.replayDeadLetters(target, subscription, { deadLetterTopic });
    expect(await redelivered()).toMatchObject(expectedRedeliveries);
    expect(
      broker.messages(target).map(({ schemaId, schemaVersion }) => ({ schemaId, version: schemaVersion })),
    ).toEqual(letters.map(({ origin }) => origin.schema));
  });
});

test("dead letters with x-danube-js-original-id have the IDs of their messages", async () => {
  const { ids, messages } = stored<{ ids: string[]; messages: StoredMessage[] }>("dead-letters/original-id.json");
  const { broker, danube } = await createFixture();
  const failed = await danube.subscribe({ topic: deadLetterTopic, subscription: "dead-letters", create });
  await restore(broker, ...messages);
  expect((await take(failed, 2)).map(({ deadLetter }) => deadLetter?.id)).toEqual(ids);
});

test("a message with x-danube-js-replay-for is handled only by the subscription that it names", async () => {
  const { schemas, messages } = stored<StoredTopic>("dead-letters/replay-for.json");
  const { broker, danube } = await createFixture();
  await restoreSchemas(danube, schemas);
  const topic = "/default/documents";
  const render = await danube.subscribe({ topic, subscription: "render", create });
  await danube.subscribe({ topic, subscription: "index" });
  await restore(broker, ...messages);
  expect((await take(render, 1)).map(({ json }) => json())).toEqual([{ id: 1 }]);
  await broker.acknowledged(topic, "index");
});

test("a copy with x-danube-js-copy-of has the position and time of its dead letter", async () => {
  const { messages } = stored<{ messages: StoredMessage[] }>("dead-letters/copy-of.json");
  const { broker, danube } = await createFixture();
  const kept = await danube.subscribe({ topic: "/default/kept", subscription: "dead-letters", create });
  await restore(broker, ...messages);
  const first = { offset: 0, time: Number(messages[0]?.publishTime) };
  expect((await take(kept, 2)).map(firstPositionOf)).toEqual([first, first]);
});

test("retains new dead letters in the subscription with the stored name", async () => {
  const { subscriptions } = stored<{ subscriptions: string[] }>("dead-letters/basic.json");
  const { broker, danube, admin } = await createFixture();
  const topic = "/default/orders";
  const orders = await danube.subscribe({ topic, subscription: "billing", create, deadLetter: deadLetterTopic });
  await broker.publish(topic, "order");
  await orders.run(() => Promise.reject(new Error("no database")), { retries: 0, limit: 1 });
  expect(await admin.subscriptions.list(deadLetterTopic)).toEqual(subscriptions);
});
