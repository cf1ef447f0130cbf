import { expect, onTestFinished, test } from "vitest";
import {
  connect,
  type Danube,
  type DanubeEvent,
  json,
  type Message,
  type Subscription,
} from "../../../src/entries/main.ts";
import type { EmbeddedBroker } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";

const [topic, dead] = ["/default/orders", "/default/dead-orders"];

async function start(): Promise<{ broker: EmbeddedBroker; danube: Danube; events: DanubeEvent[] }> {
  const broker = await startBroker();
  onTestFinished(() => broker.close());
  const events: DanubeEvent[] = [];
  const danube = connect({ brokers: broker.urls, onEvent: (event) => events.push(event) });
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  await broker.createTopic(topic, { dispatch: "reliable" });
  return { broker, danube, events };
}

async function take<T>(subscription: Subscription<T>, limit: number): Promise<Message<T>[]> {
  const messages: Message<T>[] = [];
  for await (const message of subscription.messages({ limit })) {
    messages.push(message);
  }
  return messages;
}

const codesOf = (events: readonly DanubeEvent[]) => events.flatMap((event) => ("code" in event ? [event.code] : []));
const poison = () => {
  throw new Error("poison");
};

test("publishes a failed message to the dead-letter topic and retains it for later readers", async () => {
  const { broker, danube, events } = await start();
  const subscription = await danube.subscribe({ topic, subscription: "billing", deadLetter: dead });
  const { send } = await danube.createProducer({ topic });
  await send("bad", { key: "a", attributes: { trace: "1" } });
  await send("good", { key: "b" });
  const ids = new Map<string | undefined, string>();
  function handler({ key, id }: Message) {
    ids.set(key, id);
    return key === "a" ? poison() : undefined;
  }
  expect(await subscription.run(handler, { limit: 2, retries: 1 })).toEqual({ handled: 1, failed: 1, reason: "limit" });
  expect(subscription.status()).toMatchObject({ handled: 1, deadLettered: 1 });
  await broker.acknowledged(topic, "billing");
  expect(events.filter(({ type }) => type === "dead-lettered")).toMatchObject([
    { topic, error: { code: "HANDLER_FAILED" } },
  ]);

  const [letter] = await take(await danube.subscribe({ topic: dead, subscription: "dead-letters" }), 1);
  expect([letter?.text(), letter?.key]).toEqual(["bad", "a"]);
  expect(letter?.attributes).toMatchObject({
    trace: "1",
    "x-danube-js-original-id": `0 ${topic} ${ids.get("a")}`,
    "x-original-topic": topic,
    "x-original-subscription": "billing",
    "x-original-topic-offset": "0",
    "x-delivery-attempt": "2",
    "x-failure-reason": "Error: poison",
  });
  expect(letter?.deadLetter).toEqual({
    id: ids.get("a"),
    topic,
    offset: 0,
    subscription: "billing",
    attempts: 2,
    reason: "Error: poison",
    attributes: { trace: "1" },
  });
  expect(codesOf(events)).toEqual(["DEAD_LETTERED"]);
});

test.each([
  // V8's error message quotes part of the payload and truncates it in the middle of the emoji.
  ["the parse error splits a surrogate pair", "🎉 hello", (message: Message) => void message.json()],
  ["the failure reason is truncated inside an emoji", "x", () => Promise.reject(new Error(`${"x".repeat(992)}🎉🎉`))],
  ["the nack() reason is a lone surrogate", "x", (message: Message) => message.nack({ reason: "\ud83c" })],
])("dead-letters a message even if %s", async (_, text, handler) => {
  const { broker, danube, events } = await start();
  const subscription = await danube.subscribe({ topic, subscription: "chat", deadLetter: dead });
  await broker.publish(topic, text);
  expect(await subscription.run(handler, { limit: 1, retries: 0 })).toMatchObject({ failed: 1 });
  expect(broker.messages(dead)).toMatchObject([{ text }]);
  expect(codesOf(events)).toEqual(["DEAD_LETTERED"]);
});

test("sets message.deadLetter only on dead-lettered messages", async () => {
  const { broker, danube } = await start();
  await broker.createTopic("/default/parts", { dispatch: "reliable", partitions: 2 });
  const subscription = await danube.subscribe({ topic: "/default/parts", subscription: "s", deadLetter: dead });
  const { send } = await danube.createProducer({ topic: "/default/parts", route: () => 1 });
  await send("bad");
  await subscription.run(poison, { limit: 1, retries: 0 });
  const [letter] = await take(await danube.subscribe({ topic: dead, subscription: "dead-letters" }), 1);
  expect(letter?.deadLetter).toMatchObject({ topic: "/default/parts", partition: 1 });
  await send("good");
  const [other] = await take(subscription, 1);
  expect(other?.deadLetter).toBeUndefined();
});

test("decodes a dead letter with the schema of the original message", async () => {
  const { danube } = await start();
  const schema = json<{ id: number }>("orders");
  const { send } = await danube.createProducer({ topic, schema });
  const subscription = await danube.subscribe({ topic, subscription: "billing", schema, deadLetter: dead });
  await send({ id: 7 });
  await subscription.run(poison, { limit: 1, retries: 0 });
  let definitions: unknown[] = [];
  const letters = await danube.subscribe({
    topic: dead,
    subscription: "dead-letters",
    // Fetches the writer schema from the registry by the message's schema ID and version.
    schema: {
      ...schema,
      decodeWith(definition) {
        definitions = [...definitions, definition];
        return (bytes) => JSON.parse(new TextDecoder().decode(bytes));
      },
    },
  });
  expect((await take(letters, 1)).map(({ payload }) => payload)).toEqual([{ id: 7 }]);
  expect(definitions).toHaveLength(1);
});

test("dead-letters an undecodable message without retrying it", async () => {
  const { danube } = await start();
  const subscription = await danube.subscribe({
    topic,
    subscription: "billing",
    schema: json<{ id: number }>("orders"),
    deadLetter: dead,
  });
  const { send } = await danube.createProducer({ topic });
  await send("no JSON");
  expect(await subscription.run(({ payload }) => payload.id, { limit: 1 })).toMatchObject({ failed: 1 });
  const [letter] = await take(await danube.subscribe({ topic: dead, subscription: "dead-letters" }), 1);
  expect([letter?.text(), letter?.deadLetter?.attempts]).toEqual(["no JSON", 1]);
});

test("passes the message and the last handler error to a deadLetter function", async () => {
  const { broker, danube } = await start();
  const calls: unknown[] = [];
  const subscription = await danube.subscribe({
    topic,
    subscription: "billing",
    async deadLetter(message, error) {
      calls.push(message.text(), error);
      await subscription.close();
    },
  });
  const { send } = await danube.createProducer({ topic });
  await send("bad");
  const cause = new Error("poison");
  expect(await subscription.run(() => Promise.reject(cause), { retries: 0 })).toMatchObject({ failed: 1 });
  expect(calls).toEqual(["bad", cause]);
  expect(broker.topics().map(({ topic }) => topic)).toEqual([topic]);
});

test.each(["run", "loop"])("close() waits for a message that is being dead-lettered (%s)", async (mode) => {
  const { broker, danube } = await start();
  const failing = Promise.withResolvers<void>();
  const isClosing = Promise.withResolvers<void>();
  let isAccepted = false;
  const subscription = await danube.subscribe({
    topic,
    subscription: "billing",
    async deadLetter() {
      await new Promise((resolve) => setTimeout(resolve, 50));
      isAccepted = true;
    },
  });
  await broker.publish(topic, "bad");
  const fail = async () => {
    failing.resolve();
    await isClosing.promise;
    return poison();
  };
  const loop = async () => {
    for await (const { attempt, nack } of subscription) {
      nack({ delayMs: 0 });
      await (attempt === 4 && fail().catch(() => {}));
    }
  };
  const readLoop = mode === "run" ? subscription.run(fail, { retries: 0 }) : loop();
  await failing.promise;
  const closed = subscription.close();
  isClosing.resolve();
  await closed;
  expect(isAccepted).toBe(true);
  await broker.acknowledged(topic, "billing");
  await readLoop;
});

test("keeps a message for the next run() if a shutdown follows a failed dead letter", async () => {
  const { danube, events } = await start();
  const shutdown = new AbortController();
  const subscription = await danube.subscribe({
    topic,
    subscription: "billing",
    deadLetter() {
      if (!shutdown.signal.aborted) {
        setTimeout(() => shutdown.abort());
        throw new Error("away");
      }
    },
  });
  const { send } = await danube.createProducer({ topic });
  await send("bad");
  await subscription.run(poison, { signal: shutdown.signal, retries: 0 });
  expect([codesOf(events), subscription.status().deadLettered]).toEqual([["DEAD_LETTER_FAILED"], 0]);
  await subscription.run(poison, { limit: 1, retries: 0 });
  expect(subscription.status()).toMatchObject({ deadLettered: 1 });
});

test("dead-letters a message that is nacked four times in a loop", async () => {
  const { danube } = await start();
  const subscription = await danube.subscribe({ topic, subscription: "billing", deadLetter: dead });
  const { send } = await danube.createProducer({ topic });
  await send("bad");
  await send("good");
  const seen: string[] = [];
  for await (const { text, nack } of subscription) {
    seen.push(text());
    if (text() === "bad") {
      nack({ delayMs: 0, reason: "locked" });
    }
    if (seen.length === 5) {
      subscription.stop();
    }
  }
  expect(seen.sort()).toEqual(["bad", "bad", "bad", "bad", "good"]);
  const [letter] = await take(await danube.subscribe({ topic: dead, subscription: "dead-letters" }), 1);
  expect(letter?.deadLetter).toMatchObject({ attempts: 4, reason: "Error: locked" });
});

test("does not count breaking out of a loop as a nack", async () => {
  const { broker, danube, events } = await start();
  const subscription = await danube.subscribe({ topic, subscription: "billing", deadLetter: () => {} });
  await broker.publish(topic, "good");
  for (let i = 0; i < 4; i++) {
    for await (const _ of subscription) {
      break;
    }
  }
  for await (const { attempt, nack } of subscription.messages({ limit: 2 })) {
    if (attempt === 5) {
      nack({ delayMs: 0 });
    }
  }
  expect(subscription.status()).toMatchObject({ handled: 1, deadLettered: 0 });
  expect(events.filter(({ type }) => type === "handler-failed")).toHaveLength(1);
});

test("does not dead-letter a message that another consumer has taken over", async () => {
  const { broker, danube, events } = await start();
  const calls: string[] = [];
  const options = {
    topic,
    subscription: "billing",
    type: "exclusive",
    deadLetter: () => void calls.push("dead"),
  } as const;
  const subscription = await danube.subscribe(options);
  await broker.publish(topic, "good");
  const other = connect({ brokers: broker.urls });
  onTestFinished(() => other.close({ timeoutMs: 0 }));
  const running = subscription.run(
    async () => {
      await other.subscribe(options);
      await expect.poll(() => events.map(({ type }) => type)).toContain("standby");
      poison();
    },
    { retries: 0 },
  );
  await expect.poll(() => events.map(({ type }) => type)).toContain("handler-failed");
  subscription.stop();
  expect(await running).toMatchObject({ handled: 0, failed: 0 });
  expect(calls).toEqual([]);
});

test("accepts a dead-letter topic name that starts with the source topic name without a warning", async () => {
  const { danube, events } = await start();
  await danube.subscribe({ topic, subscription: "billing", deadLetter: `${topic}-dead` });
  expect(codesOf(events)).toEqual([]);
});

test.each([1, null, "", "orders", topic])("rejects %j as the deadLetter option", async (deadLetter) => {
  const { danube } = await start();
  const options = { topic, subscription: "billing", deadLetter: deadLetter as string };
  await expect(danube.subscribe(options)).rejects.toThrow(TypeError);
});

test.each([
  ["its own", `7 ${topic} order 1`, "order 1"],
  ["the longest", `7 ${topic} ${"x".repeat(256)}`, "x".repeat(256)],
  ["too long an", `7 ${topic} ${"x".repeat(257)}`, undefined],
  ["an empty", `7 ${topic} `, undefined],
  ["another offset's", `6 ${topic} order 1`, undefined],
  ["another topic's", `7 ${topic}-part-0 order 1`, undefined],
])("reads a dead letter with %s original ID", async (_, value, id) => {
  const { broker, danube } = await start();
  const letters = await danube.subscribe({ topic: dead, subscription: "log", create: { dispatch: "reliable" } });
  const origin = { "x-original-topic": topic, "x-original-subscription": "billing", "x-original-topic-offset": "7" };
  await broker.publish(dead, "bad", { attributes: { ...origin, "x-danube-js-original-id": value } });
  const [letter] = await take(letters, 1);
  expect([letter?.deadLetter?.id, letter?.deadLetter?.attributes]).toEqual([id, {}]);
});
