import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { connectAdmin, type FailurePolicy } from "../../../src/entries/admin.ts";
import { connect, type SubscribeOptions } from "../../../src/entries/main.ts";
import type { BrokerGeneration } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { startRelay } from "../../soak/relay.ts";
import { connection, eventually } from "../testing/consumers/world.ts";

// Handlers that take four times the broker's ack timeout. The timeout is scaled from 30 s to 3 s, so 12 s represents
// two minutes.

const topic = "/default/reports";
const dead = "/default/dead-reports";
const names = { topic, subscription: "printer", name: "printer" };
const takesMs = 12_000;

async function start(generation: BrokerGeneration, policy: Partial<FailurePolicy> = {}) {
  const broker = await startBroker({ generation });
  const relay = await startRelay(broker.urls[0] as string);
  const admin = connectAdmin(broker.adminUrl);
  const danube = connect({ brokers: relay.url, mapBrokerUrl: () => relay.url, onEvent() {} });
  await broker.createTopic(topic);
  await broker.createTopic(dead);
  await admin.subscriptions.setFailurePolicy(topic, names.subscription, { ackTimeoutMs: 3_000, ...policy });
  const msgId = (offset: number) => ({ topicName: topic, topicOffset: BigInt(offset) });
  const { consumers } = connection(broker.urls[0]);
  return {
    broker,
    relay,
    subscribe: (options: Partial<SubscribeOptions>) => danube.subscribe({ ...names, admin, ...options }),
    /** Nacks or acks a message directly on the broker, bypassing the client. */
    nack: (offset: number) => consumers.nack({ msgId: msgId(offset), subscriptionName: names.subscription }),
    ack: (offset: number) => consumers.ack({ msgId: msgId(offset), subscriptionName: names.subscription }),
    async [Symbol.asyncDispose]() {
      await danube.close({ timeoutMs: 0 });
      await admin.close();
      await relay.close();
      await broker.close();
    },
  };
}

test.concurrent("does not dead-letter a long-running job after one lost connection and one nack", async () => {
  // One less than for the intent "event_stream": the third failure dead-letters the message.
  const policy = { maxRedeliveryCount: 2, poisonPolicy: "dead-letter", deadLetterTopic: dead } as const;
  await using world = await start("0.17", policy);
  const { broker, relay, subscribe, nack } = world;
  const reports = await subscribe({ type: "exclusive" });
  let begun = 0;
  const running = reports.run(
    async () => {
      begun++;
      await sleep(takesMs);
    },
    { limit: 1 },
  );
  await broker.publish(topic, "report");
  await sleep(0.7 * takesMs);
  expect([broker.calls("ReceiveMessages"), broker.calls("ExtendVisibility")]).toEqual([2, 3]);
  relay.cut();
  await sleep(1_000);
  expect(reports.status()).toMatchObject({ ready: true, partitions: [{ unacknowledged: 1 }] });
  await nack(0);
  expect(await running).toMatchObject({ handled: 1 });
  await broker.acknowledged(topic, names.subscription);
  expect(begun).toBe(1);
  expect(broker.messages(dead)).toEqual([]);
}, 60_000);

test.concurrent.each(["shared", "exclusive", "key-shared"] as const)(
  "keeps the stream open during a long-running handler (%s)",
  async (type) => {
    await using world = await start("0.17");
    const { broker, subscribe } = world;
    const reports = await subscribe({ type });
    const streams = broker.calls("ReceiveMessages");
    const texts: string[] = [];
    const running = reports.run(
      async ({ text }) => {
        texts.push(text());
        await sleep(text() === "0" ? takesMs : 0);
      },
      { limit: 5 },
    );
    for (let i = 0; i < 5; i++) {
      await broker.publish(topic, String(i), { key: "a" });
    }
    await running;
    await broker.acknowledged(topic, names.subscription);
    expect(texts).toEqual(["0", "1", "2", "3", "4"]);
    // An idle key-shared consumer resubscribes.
    expect(broker.calls("ReceiveMessages") - streams).toBeLessThanOrEqual(type === "key-shared" ? 2 : 0);
  },
  60_000,
);

test.concurrent("reopens the stream periodically if the broker does not support ExtendVisibility", async () => {
  await using world = await start("0.15");
  const { broker, subscribe } = world;
  const reports = await subscribe({ type: "exclusive" });
  const running = reports.run(() => sleep(takesMs), { limit: 1 });
  await broker.publish(topic, "report");
  expect(await running).toMatchObject({ handled: 1 });
  await broker.acknowledged(topic, names.subscription);
  // The stream is reopened every 2.5 s. The other calls are the first stream, two permission checks, and the stream of
  // the probe subscription.
  expect(broker.calls("ReceiveMessages")).toBe(4 + 4);
  // Once per stream, and once for the repair logic.
  expect(broker.calls("ExtendVisibility")).toBe(1 + 4);
}, 60_000);

test.concurrent.each([
  ["shared", true],
  ["exclusive", false],
] as const)(
  "when another %s consumer acknowledges the message, the handler's signal.aborted is %s",
  async (type, isLost) => {
    await using world = await start("0.17");
    const { broker, subscribe, ack } = world;
    const reports = await subscribe({ type });
    const aborted: boolean[] = [];
    const running = reports.run(
      async ({ text }, { signal }) => {
        await sleep(text() === "long" ? takesMs / 2 : 0, undefined, { signal }).catch(() => {});
        aborted.push(signal.aborted);
      },
      { limit: 2 },
    );
    await broker.publish(topic, "short");
    await broker.publish(topic, "long");
    await eventually(() => reports.status().handled, 1);
    // Simulates another consumer that also received the message.
    await ack(1);
    await running;
    expect(aborted).toEqual([false, isLost]);
  },
  60_000,
);
