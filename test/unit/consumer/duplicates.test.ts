import { describe, expect, onTestFinished, test } from "vitest";
import { createSequenceSet } from "../../../src/consumer/deduplication/sequence-set.ts";
import {
  connect,
  type Danube,
  type Message,
  type SubscribeOptions,
  type Subscription,
} from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/testing/start.ts";
import type { BrokerOptions, EmbeddedBroker } from "../../../src/testing/types.ts";
import { attribute } from "../../../src/wire/attributes.ts";
import { setTime } from "../../support/stored.ts";

const topic = "/default/t";

async function start(options: BrokerOptions = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker(options);
  onTestFinished(() => broker.close());
  await broker.createTopic(topic, { dispatch: "reliable" });
  return broker;
}

function client({ urls }: EmbeddedBroker): Danube {
  const danube = connect({ brokers: urls });
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  return danube;
}

const exclusive: SubscribeOptions = { topic, subscription: "s", type: "exclusive" };

/** Sends each text so that the broker stores it twice, by dropping the first response. */
async function sendTwice(broker: EmbeddedBroker, texts: readonly string[], deduplicate?: boolean) {
  const { send } = await client(broker).createProducer({ topic, deduplicate });
  const ids = [];
  for (const text of texts) {
    broker.fault({ rpc: "SendMessage", drop: "response" });
    ids.push(await send(text, { attributes: { text } }));
  }
  expect(broker.messages(topic)).toHaveLength(2 * texts.length);
  return ids;
}

async function read(subscription: Subscription, limit: number): Promise<Message[]> {
  const messages: Message[] = [];
  for await (const message of subscription.messages({ limit, forMs: 5_000 })) {
    messages.push(message);
  }
  return messages;
}

const textsOf = (messages: readonly Message[]) => messages.map(({ text }) => text());

describe("a retried send", () => {
  test("delivers a resent message once, with the ID that send() returned", async () => {
    const broker = await start();
    const subscription = await client(broker).subscribe(exclusive);
    const ids = await sendTwice(broker, ["a", "b", "c"]);
    const messages = await read(subscription, 3);
    expect(textsOf(messages)).toEqual(["a", "b", "c"]);
    expect(messages.map(({ id }) => id)).toEqual(ids.map(({ session, sequence }) => `${session}-${sequence}`));
    expect(messages.map(({ attributes }) => attributes)).toEqual([{ text: "a" }, { text: "b" }, { text: "c" }]);
    await broker.acknowledged(topic, "s");
    expect(subscription.status()).toMatchObject({ received: 3, handled: 3, duplicates: 3 });
  });

  test("delivers a resent message twice with deduplicate: false", async () => {
    const broker = await start();
    const subscription = await client(broker).subscribe(exclusive);
    await sendTwice(broker, ["a"], false);
    expect(textsOf(await read(subscription, 2))).toEqual(["a", "a"]);
  });

  test("delivers a resent message to the next consumer if the first consumer did not handle it", async () => {
    const broker = await start();
    const first = await client(broker).subscribe(exclusive);
    await sendTwice(broker, ["a"]);
    const loop = first.messages();
    expect((await loop.next()).value?.text()).toBe("a");
    await first.close({ timeoutMs: 0 });
    const second = await client(broker).subscribe(exclusive);
    expect(textsOf(await read(second, 1))).toEqual(["a"]);
    await broker.acknowledged(topic, "s");
    expect(second.status()).toMatchObject({ received: 1, duplicates: 1 });
  });
});

test("a consumer that takes over in the same process receives only unhandled messages", async () => {
  const broker = await start();
  const first = await client(broker).subscribe(exclusive);
  const { send } = await client(broker).createProducer({ topic });
  await Promise.all(["a", "b", "c"].map((text) => send(text)));
  const handled: string[] = [];
  const started = Promise.withResolvers<void>();
  const finish = Promise.withResolvers<void>();
  const running = first.run(async ({ text }) => {
    started.resolve();
    await finish.promise;
    handled.push(text());
  });
  await started.promise;
  const second = await client(broker).subscribe(exclusive);
  const rest = read(second, 2);
  await expect.poll(() => first.status().partitions[0]?.state).toBe("standby");
  await expect.poll(() => second.status().partitions[0]?.unacknowledged).toBe(3);
  finish.resolve();
  expect(textsOf(await rest)).toEqual(["b", "c"]);
  expect(handled).toEqual(["a"]);
  await broker.acknowledged(topic, "s");
  await first.close();
  expect(await running).toMatchObject({ handled: 1 });
});

test("deduplicates messages separately for each subscription", async () => {
  const broker = await start();
  const both = await Promise.all(
    ["one", "other"].map((subscription) => client(broker).subscribe({ ...exclusive, subscription })),
  );
  await sendTwice(broker, ["a", "b"]);
  for (const subscription of both) {
    expect(textsOf(await read(subscription, 2))).toEqual(["a", "b"]);
  }
});

test("does not discard a message that copies the attributes of another message", async () => {
  const broker = await start();
  const subscription = await client(broker).subscribe(exclusive);
  const { send } = await client(broker).createProducer({ topic });
  await send("a");
  const attributes = broker.messages(topic)[0]?.attributes ?? {};
  expect(Object.keys(attributes)).toEqual([attribute.generatedId]);
  // Simulates another client that copies the attributes.
  await expect.poll(() => Date.now()).toBeGreaterThan(Number(broker.messages(topic)[0]?.publishTime));
  await broker.publish(topic, "b", { attributes });
  expect(textsOf(await read(subscription, 2))).toEqual(["a", "b"]);
});

test("does not discard messages that copy an ID within its millisecond", async () => {
  const broker = await start();
  const subscription = await client(broker).subscribe(exclusive);
  setTime(Date.now());
  const attributes = { [attribute.generatedId]: `0123456789abcdef-1000-${Date.now()}` };
  for (const text of ["a", "b", "c"]) {
    await broker.publish(topic, text, { attributes });
  }
  const messages = await read(subscription, 3);
  expect(textsOf(messages)).toEqual(["a", "b", "c"]);
  expect(new Set(messages.map(({ id }) => id)).size).toBe(3);
});

test("evicts the least recently used blocks of sequence numbers", () => {
  const handled = createSequenceSet(2);
  for (const sequence of [1, 31, 32, 1_023, 1_024, 5_000_000_000]) {
    expect(handled.has("s", sequence)).toBe(false);
    handled.add("s", sequence);
    expect(handled.has("s", sequence)).toBe(true);
    expect(handled.has("other", sequence)).toBe(false);
  }
  expect([2, 33, 1_025, 1_055].filter((sequence) => handled.has("s", sequence))).toEqual([]);
  expect([1, 1_023].filter((sequence) => handled.has("s", sequence))).toEqual([]);
  expect([1_024, 5_000_000_000].filter((sequence) => handled.has("s", sequence))).toHaveLength(2);
});

test("a producer that keeps sending outlasts any number of short-lived ones", () => {
  const handled = createSequenceSet(2);
  for (let i = 0; i < 10; i++) {
    handled.add("steady", i);
    handled.add(`brief-${i}`, 0);
  }
  expect([handled.has("steady", 0), handled.has("brief-0", 0)]).toEqual([true, false]);
});

test("an aborted subscribe() releases its received messages to the next consumer", async () => {
  const broker = await start();
  const partitioned = { ...exclusive, topic: "/default/partitioned" };
  const danube = client(broker);
  const { send } = await danube.createProducer({
    topic: partitioned.topic,
    partitions: 2,
    dispatch: "reliable",
    deduplicate: true,
  });
  await (await danube.subscribe(partitioned)).close();
  const texts = ["a", "b", "c", "d"];
  await Promise.all(texts.map((text) => send(text)));
  // One partition delivers messages while the other one's Subscribe is still pending.
  broker.fault({ rpc: "Subscribe", delayMs: 2_000 });
  await expect(danube.subscribe({ ...partitioned, signal: AbortSignal.timeout(300) })).rejects.toMatchObject({
    code: "CANCELED",
  });
  const messages = await read(await danube.subscribe(partitioned), texts.length);
  expect(textsOf(messages).toSorted()).toEqual(texts);
});

test("preserves message order when taking over the unhandled messages of another consumer", async () => {
  const broker = await start();
  const first = await client(broker).subscribe(exclusive);
  const { send } = await client(broker).createProducer({ topic });
  for (const text of ["a", "b", "c"]) {
    await send(text);
  }
  const loop = first.messages();
  expect((await loop.next()).value?.text()).toBe("a");
  const second = await client(broker).subscribe(exclusive);
  await send("d");
  await broker.publish(topic, "e");
  const rest = read(second, 5);
  await expect.poll(() => second.status().partitions[0]?.unacknowledged).toBe(5);
  await first.close({ timeoutMs: 0 });
  expect(textsOf(await rest)).toEqual(["a", "b", "c", "d", "e"]);
});

test("a stopped consumer releases the messages that it has not started handling", async () => {
  const broker = await start();
  const shared: SubscribeOptions = { topic, subscription: "s" };
  const first = await client(broker).subscribe(shared);
  await sendTwice(broker, ["a", "b"]);
  await expect.poll(() => first.status().partitions[0]?.unacknowledged).toBe(4);
  const second = await client(broker).subscribe(shared);
  first.stop();
  await first.close();
  expect(textsOf(await read(second, 2)).toSorted()).toEqual(["a", "b"]);
});
