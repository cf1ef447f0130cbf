import { inspect } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { connect, type Danube, json, type Message, type SubscribeOptions } from "../../../src/entries/main.ts";
import type { EmbeddedBroker } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";

let broker: EmbeddedBroker;
let danube: Danube;
beforeAll(async () => {
  broker = await startBroker();
  danube = connect({ brokers: broker.urls, onEvent() {} });
});
afterAll(async () => {
  await danube.close({ timeoutMs: 0 });
  await broker.close();
});

let topics = 0;
async function withMessage<T = Uint8Array>(overrides: Partial<SubscribeOptions<T>> = {}) {
  const topic = `/default/copies${++topics}`;
  await broker.createTopic(topic);
  const subscription = await danube.subscribe({ topic, subscription: "s", ...overrides });
  await broker.publish(topic, '{"n":[1]}', { key: "k", attributes: { step: "1" } });
  return { topic, subscription };
}

const changes: Record<string, (message: Message) => unknown> = {
  "mutates the bytes": ({ bytes }) => bytes.fill(0),
  "mutates the payload": ({ payload }) => payload.fill(0),
  "transfers the bytes to another thread": ({ bytes }) => structuredClone(bytes, { transfer: [bytes.buffer] }),
  "changes an attribute": ({ attributes }) => Object.assign(attributes, { step: "2" }),
  "deletes an attribute": ({ attributes }) => Reflect.deleteProperty(attributes, "step"),
  "mutates publishedAt": ({ publishedAt }) => publishedAt.setTime(0),
};

describe.each(Object.entries(changes))("a handler that %s and then fails", (_, change) => {
  const expected = { text: '{"n":[1]}', step: "1", isRecent: true };
  const contentOf = ({ text, attributes: { step }, publishedAt }: Message) => ({
    text: text(),
    step,
    isRecent: publishedAt.getTime() > 0,
  });

  test("passes the unmodified message to retries and to the dead-letter topic", { tags: "sampled" }, async () => {
    const dead = `/default/letters${topics}`;
    const { subscription } = await withMessage({ deadLetter: dead });
    const seen: unknown[] = [];
    const handler = (message: Message) => {
      seen.push(contentOf(message));
      change(message);
      throw new Error("away");
    };
    await subscription.run(handler, { retries: (_, attempt) => attempt < 3 && 0, limit: 1 });
    expect(seen).toEqual([expected, expected, expected]);
    expect(broker.messages(dead)).toMatchObject([{ text: expected.text, attributes: { step: "1" } }]);
  });

  test("passes the unmodified message to a deadLetter function and to a later loop", async () => {
    const letters: unknown[] = [];
    const shutdown = new AbortController();
    const deadLetter = (message: Message) => {
      letters.push(contentOf(message));
      change(message);
      setTimeout(() => shutdown.abort());
      throw new Error("away, too");
    };
    const { subscription } = await withMessage({ deadLetter });
    const failing = (message: Message) => {
      change(message);
      throw new Error("away");
    };
    await subscription.run(failing, { retries: 0, signal: shutdown.signal });
    const laterMessages: unknown[] = [];
    for await (const message of subscription.messages({ limit: 1 })) {
      laterMessages.push(contentOf(message));
    }
    expect([...letters, ...laterMessages]).toEqual([expected, expected]);
  });
});

test("decodes the payload from a fresh copy of the bytes on each attempt", async () => {
  const decode = (bytes: Uint8Array) => {
    const value = JSON.parse(new TextDecoder().decode(bytes)) as { n: number[] };
    bytes.fill(0);
    return value;
  };
  const { subscription } = await withMessage({ schema: { decode } });
  const seen: unknown[] = [];
  await subscription.run(
    ({ payload, attempt }) => {
      seen.push([...payload.n]);
      payload.n.push(2);
      if (attempt < 3) {
        throw new Error("away");
      }
    },
    { retries: () => 0, limit: 1 },
  );
  expect(seen).toEqual([[1], [1], [1]]);
});

describe.each([
  ["binary", undefined],
  ["JSON", json("copies")],
])("a message with a %s payload", (_, schema) => {
  test.each([
    ["{ ...message }", (message: Message<unknown>) => ({ ...message })],
    ["structuredClone() or postMessage()", (message: Message<unknown>) => structuredClone(message)],
  ])("a copy made with %s has all message fields", async (_, copy) => {
    const { topic, subscription } = await withMessage<unknown>({ schema });
    for await (const message of subscription.messages({ limit: 1 })) {
      const { payload, bytes, attributes, key, id, publishedAt, producer, offset, attempt } = message;
      expect(copy(message)).toMatchObject({
        ...{ payload, bytes, attributes, key, id, publishedAt, producer, offset, attempt, topic },
      });
      expect(payload).toEqual(schema ? { n: [1] } : bytes);
      expect(inspect(message)).toContain("text: '{\"n\":[1]}'");
      expect(JSON.parse(JSON.stringify(message))).toMatchObject({ text: '{"n":[1]}', key: "k", attempt: 1 });
    }
  });
});

test.each<[string, (message: Message<unknown>) => unknown]>([
  ["object spread", (message) => ({ ...message })],
  ["rest destructuring", ({ attributes: _, ...rest }) => rest],
  ["Object.assign", (message) => Object.assign({}, message)],
  ["Object.entries", (message) => Object.fromEntries(Object.entries(message))],
  ["structuredClone", (message) => structuredClone(message)],
  ["JSON.stringify", (message) => JSON.parse(JSON.stringify(message))],
  ["JSON.stringify of a copy", (message) => JSON.parse(JSON.stringify({ ...message }))],
])("%s omits the payload of an undecodable message", async (_, copy) => {
  const topic = `/default/copies${++topics}`;
  await broker.createTopic(topic);
  const subscription = await danube.subscribe({ topic, subscription: "s", schema: json("copies") });
  await broker.publish(topic, "not JSON", { key: "k" });
  expect.assertions(4);
  for await (const message of subscription.messages({ limit: 1 })) {
    expect(copy(message)).toMatchObject({ topic, key: "k" });
    expect(copy(message)).not.toHaveProperty("payload");
    expect(inspect(message)).toContain("not JSON");
    expect(() => message.payload).toThrow(expect.objectContaining({ code: "SCHEMA_REJECTED" }));
  }
});
