import { expect, onTestFinished, test } from "vitest";
import { connectAdmin } from "../../../src/entries/admin.ts";
import {
  type ConnectOptions,
  connect,
  type Danube,
  type DanubeEvent,
  type Message,
} from "../../../src/entries/main.ts";
import type { BrokerOptions, EmbeddedBroker } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";

// Warnings that a subscription emits for non-fatal problems.

const topic = "/default/t";
const patience = { timeout: 30_000 };

async function start(options: BrokerOptions = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker(options);
  onTestFinished(() => broker.close());
  return broker;
}

function client({ urls }: EmbeddedBroker, options: Partial<ConnectOptions> = {}) {
  const events: DanubeEvent[] = [];
  const danube: Danube = connect({ brokers: urls, onEvent: (event) => events.push(event), ...options });
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  const told = (what: string) =>
    expect
      .poll(() => events.filter((event) => event.type === what || ("code" in event && event.code === what)), patience)
      .not.toEqual([]);
  return { danube, events, told };
}

test("TOPIC_MISSING: waits for a missing topic to be created", async () => {
  const broker = await start();
  const { danube, told } = client(broker);
  const subscribing = danube.subscribe({ topic, subscription: "s" });
  await told("TOPIC_MISSING");
  await broker.createTopic(topic);
  await subscribing;
});

test("rejects with TOPIC_NOT_FOUND if the topic is not created in time", async () => {
  const { danube } = client(await start());
  const subscribing = danube.subscribe({ topic, subscription: "s", createTimeoutMs: 1_000 });
  await expect(subscribing).rejects.toMatchObject({ code: "TOPIC_NOT_FOUND" });
});

test("rejects with TOPIC_NOT_FOUND if createTimeoutMs expires during a topic lookup", async () => {
  const broker = await start();
  const { danube, told } = client(broker);
  const subscribing = danube.subscribe({ topic, subscription: "s", createTimeoutMs: 8_000 });
  await told("TOPIC_MISSING");
  broker.fault({ rpc: "TopicPartitions", delayMs: 60_000, times: 100 });
  await expect(subscribing).rejects.toMatchObject({ code: "TOPIC_NOT_FOUND" });
});

test("TOPIC_MISSING: does not recreate a topic that was deleted", async () => {
  const broker = await start();
  const { danube, events, told } = client(broker);
  const subscription = await danube.subscribe({ topic, subscription: "s", create: { dispatch: "reliable" } });
  const first = subscription.messages()[Symbol.asyncIterator]().next();
  await connectAdmin(broker.adminUrl).topics.delete(topic);
  await told("TOPIC_MISSING");
  expect(events).toContainEqual(expect.objectContaining({ message: expect.stringContaining(`${topic} was deleted`) }));
  expect([subscription.status().ready, broker.topics()]).toEqual([false, []]);
  await broker.createTopic(topic);
  await expect.poll(() => subscription.status().ready, patience).toBe(true);
  await broker.publish(topic, "after");
  expect((await first).value.text()).toBe("after");
});

test.each([undefined, 2])(
  "TOPIC_MISSING: recreates a topic that was lost in a broker restart (partitions: %s)",
  async (partitions) => {
    const broker = await start();
    const { danube, told } = client(broker);
    const create = { dispatch: "reliable", partitions } as const;
    const subscription = await danube.subscribe({ topic, subscription: "s", create });
    await broker.close();
    const next = await start({ port: Number(new URL(broker.urls[0] as string).port) });
    await told("TOPIC_MISSING");
    await expect.poll(() => next.topics().length > 0 && subscription.status().ready, patience).toBe(true);
    expect(next.topics()).toHaveLength(partitions ?? 1);
    await next.publish(topic, "after");
    for await (const message of subscription.messages({ limit: 1 })) {
      expect(message.text()).toBe("after");
    }
  },
);

test("NO_BROKER_ANSWERS: warns when the broker of an idle consumer dies", async () => {
  const broker = await start();
  await broker.createTopic(topic);
  const { danube, events, told } = client(broker);
  const subscription = await danube.subscribe({ topic, subscription: "s" });
  await broker.close();
  await told("NO_BROKER_ANSWERS");
  expect(events.find(({ type }) => type === "warning")).toMatchObject({
    message: expect.stringMatching(/ECONNREFUSED.*; retrying$/),
  });
  expect(subscription.status().ready).toBe(false);
});

test("MESSAGES_MISSED: counts the messages that the broker skipped for a disconnected consumer", async () => {
  const broker = await start({ faults: ["lag-is-lost"] });
  await broker.createTopic(topic);
  const { danube, events, told } = client(broker);
  const subscribed = { topic, subscription: "s", type: "exclusive" } as const;
  const first = await danube.subscribe(subscribed);
  for (let i = 0; i < 20; i++) {
    await broker.publish(topic, String(i));
  }
  await first.run(() => {}, { limit: 20 });
  await first.close();
  for (let i = 20; i < 620; i++) {
    await broker.publish(topic, String(i));
  }
  const second = await danube.subscribe(subscribed);
  const { handled } = await second.run(() => {}, { forMs: 3_000 });
  expect(handled).toBeLessThan(600);
  await told("MESSAGES_MISSED");
  const missed = events.flatMap((event) =>
    "code" in event ? [Number(/skipped (\d+) message/.exec(event.message)?.[1])] : [],
  );
  expect(second.status().missed).toBe(missed.reduce((sum, count) => sum + count, 0));
  expect(handled + second.status().missed).toBe(600);
});

test("MESSAGES_DROPPED: drops and counts the oldest unconsumed messages of a non-reliable topic", async () => {
  const broker = await start();
  await broker.createTopic(topic, { dispatch: "non-reliable" });
  const { danube, told } = client(broker);
  const subscription = await danube.subscribe({ topic, subscription: "s" });
  // 80 MiB, of which 64 are kept.
  const large = new Uint8Array(4 * 2 ** 20 - 1_000);
  for (let i = 0; i < 20; i++) {
    await broker.publish(topic, large);
    await expect.poll(() => subscription.status().received, patience).toBe(i + 1);
  }
  await told("MESSAGES_DROPPED");
  const { dropped } = subscription.status();
  expect(dropped).toBeGreaterThan(2);
  expect((await subscription.run(() => {}, { limit: 20 - dropped })).handled).toBe(20 - dropped);
});

test("MESSAGES_DROPPED: buffers at most 10,000 messages of a non-reliable topic", async () => {
  const broker = await start();
  await broker.createTopic(topic, { dispatch: "non-reliable" });
  const { danube, told } = client(broker);
  const subscription = await danube.subscribe({ topic, subscription: "s" });
  for (let i = 0; i < 10_005; i++) {
    await broker.publish(topic, String(i));
  }
  await expect.poll(() => subscription.status().received, patience).toBe(10_005);
  await told("MESSAGES_DROPPED");
  expect(subscription.status().dropped).toBe(5);
  const texts: string[] = [];
  await subscription.run(({ text }) => texts.push(text()), { limit: 1 });
  expect(texts).toEqual(["5"]);
});

test("SUBSCRIPTION_BEHIND: applies backpressure when a reliable subscription is not being read", async () => {
  const broker = await start({ maxUnackedMessages: 100 });
  await broker.createTopic(topic);
  const { danube, told } = client(broker);
  const subscription = await danube.subscribe({ topic, subscription: "s" });
  const large = new Uint8Array(4 * 2 ** 20 - 1_000);
  const publishing = (async () => {
    for (let i = 0; i < 40; i++) {
      await broker.publish(topic, large);
    }
  })();
  await told("SUBSCRIPTION_BEHIND");
  expect(subscription.status().received).toBeLessThan(30);
  expect((await subscription.run(() => {}, { limit: 40, forMs: 30_000 })).handled).toBe(40);
  await publishing;
}, 60_000);

test("CLOSE_WAITS: warns while close() waits for a handler", async () => {
  const broker = await start();
  await broker.createTopic(topic);
  const { danube, told } = client(broker);
  const subscription = await danube.subscribe({ topic, subscription: "s" });
  await broker.publish(topic, "x");
  let finish = () => {};
  const begun = new Promise<void>((begin) => {
    void subscription.run(() => {
      begin();
      return new Promise<void>((resolve) => {
        finish = resolve;
      });
    });
  });
  await begun;
  const closed = subscription.close();
  await told("CLOSE_WAITS");
  finish();
  await closed;
  await broker.acknowledged(topic, "s");
});

test("CLOSE_WAITS: warns while close() waits for a missing ack()", async () => {
  const broker = await start();
  await broker.createTopic(topic);
  const { danube, events, told } = client(broker);
  const subscription = await danube.subscribe({ topic, subscription: "s", ack: "manual" });
  await broker.publish(topic, "x");
  const forgotten: Message[] = [];
  await subscription.run((message) => void forgotten.push(message), { limit: 1 });
  const closed = subscription.close();
  await told("CLOSE_WAITS");
  expect(events.at(-1)).toMatchObject({ message: expect.stringContaining("for 1 message(s) to be acked or nacked") });
  forgotten[0]?.ack();
  await closed;
  await broker.acknowledged(topic, "s");
});

test("a standby consumer takes over when the active consumer closes", async () => {
  const broker = await start();
  await broker.createTopic(topic);
  const [one, other] = [client(broker), client(broker)];
  const subscribed = { topic, subscription: "s", type: "exclusive" } as const;
  const first = await one.danube.subscribe(subscribed);
  const second = await other.danube.subscribe(subscribed);
  await one.told("standby");
  expect(first.status()).toMatchObject({ ready: false, partitions: [{ state: "standby", url: undefined }] });
  await broker.publish(topic, "for the second");
  for await (const message of second.messages({ limit: 1 })) {
    expect(message.text()).toBe("for the second");
  }
  await other.danube.close();
  await expect.poll(() => first.status().ready, patience).toBe(true);
  await broker.publish(topic, "for the first");
  for await (const message of first.messages({ limit: 1 })) {
    expect(message.text()).toBe("for the first");
  }
});
