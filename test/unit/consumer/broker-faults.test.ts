import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { connect, type Danube, type SubscribeOptions, type Subscription } from "../../../src/entries/main.ts";
import type { EmbeddedBroker } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { eventually } from "../testing/consumers/world.ts";

// Workarounds for the bugs of Danube 0.15.1. For bugs that only cause a warning, see MESSAGES_MISSED in
// warnings.test.ts.

const topic = "/default/orders";

interface World {
  broker: EmbeddedBroker;
  /** Subscribes with a separate client, as another process would. */
  subscribe(options?: Partial<SubscribeOptions>): Promise<{ danube: Danube; subscription: Subscription }>;
  publish(...texts: string[]): Promise<void>;
  owner(): number;
  [Symbol.asyncDispose](): Promise<void>;
}

async function faultyBrokers(): Promise<World> {
  const broker = await startBroker({ brokers: 2, loadMs: 1, failoverMs: 50, faults: "0.15.1" });
  const clients: Danube[] = [];
  await broker.createTopic(topic);
  return {
    broker,
    async subscribe(options) {
      const danube = connect({ brokers: broker.urls, onEvent() {} });
      clients.push(danube);
      const subscription = await danube.subscribe({ topic, subscription: "s", type: "exclusive", ...options });
      return { danube, subscription };
    },
    async publish(...texts) {
      for (const text of texts) {
        await broker.publish(topic, text);
      }
    },
    owner: () => broker.topics()[0]?.owner as number,
    async [Symbol.asyncDispose]() {
      await Promise.all(clients.map((danube) => danube.close({ timeoutMs: 0 })));
      await broker.close();
    },
  };
}

/** Receives and acknowledges the next `count` messages. */
async function take(subscription: Subscription, count: number): Promise<string[]> {
  const texts: string[] = [];
  await subscription.run(({ text }) => texts.push(text()), { limit: count, forMs: 30_000 });
  return texts;
}

const numbered = (count: number) => Array.from({ length: count }, (_, i) => String(i));

test.concurrent("unread-stream-blocks-topic: a subscription that is never read does not block producers", async () => {
  await using world = await faultyBrokers();
  const { subscription } = await world.subscribe();
  // More data than an unread stream can buffer.
  const texts = numbered(60).map((text, i) => (i < 10 ? text.padStart(500_000) : text));
  await world.publish(...texts);
  expect(await take(subscription, 60)).toEqual(texts);
  // The timeout is below 25 s, when the stream is reopened, which would also unblock the topic.
}, 20_000);

/** Starts subscribing, and fails ReceiveMessages until the returned function is called. */
async function refuseStream({ broker }: World, subscribing: () => void): Promise<() => void> {
  broker.fault({ rpc: "Subscribe", delayMs: 500 });
  subscribing();
  await eventually(() => broker.calls("Subscribe"), 1);
  // The earlier call is only a permission check.
  const calls = broker.calls("ReceiveMessages");
  const end = broker.fault({ rpc: "ReceiveMessages", code: 14, message: "away", times: 1_000 });
  await eventually(() => broker.calls("ReceiveMessages") > calls, true);
  return end;
}

test.concurrent("unread-stream-blocks-topic: retries opening a stream while the topic is blocked", async () => {
  await using world = await faultyBrokers();
  const { broker, publish } = world;
  let subscribing = Promise.resolve<Subscription | undefined>(undefined);
  const end = await refuseStream(world, () => {
    subscribing = world.subscribe().then(({ subscription }) => subscription);
  });
  const publishing = publish(...numbered(60));
  await eventually(() => broker.messages(topic).length, 38);
  end();
  const subscription = (await subscribing) as Subscription;
  await publishing;
  expect(await take(subscription, 60)).toEqual(numbered(60));
});

test.concurrent("unread-stream-blocks-topic: an aborted subscribe() does not block producers", async () => {
  await using world = await faultyBrokers();
  const giveUp = new AbortController();
  let subscribing = Promise.resolve<unknown>(undefined);
  const end = await refuseStream(world, () => {
    subscribing = world.subscribe({ signal: giveUp.signal }).catch((error) => error.code);
  });
  giveUp.abort();
  expect(await subscribing).toBe("CANCELED");
  end();
  await world.publish(...numbered(60));
  expect(world.broker.messages(topic)).toHaveLength(60);
});

test.concurrent("sixth-delivery-stops-subscription: a message can be nacked more than five times", async () => {
  await using world = await faultyBrokers();
  const { subscription } = await world.subscribe();
  await world.publish("refused", "next");
  const attempts: number[] = [];
  for await (const message of subscription.messages({ limit: 10 })) {
    attempts.push(message.attempt);
    if (message.text() === "refused" && message.attempt < 9) {
      message.nack({ delayMs: 0 });
    }
  }
  expect(attempts).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 1]);
});

test.concurrent("sixth-delivery-stops-subscription: a handler may exceed 30 s on a sixth delivery", async () => {
  await using world = await faultyBrokers();
  const { publish, subscribe } = world;
  await publish();
  for (let delivery = 1; delivery <= 5; delivery++) {
    const { danube, subscription } = await subscribe();
    if (delivery === 1) {
      await publish("slow");
    }
    for await (const { text } of subscription) {
      expect(text()).toBe("slow");
      break;
    }
    await danube.close();
  }
  const { subscription } = await subscribe();
  const texts: string[] = [];
  await publish("next");
  await subscription.run(
    async ({ text }) => {
      await sleep(text() === "slow" ? 34_000 : 0);
      texts.push(text());
    },
    { limit: 2, forMs: 60_000 },
  );
  await publish("last");
  expect([...texts, ...(await take(subscription, 1))]).toEqual(["slow", "next", "last"]);
}, 120_000);

test.concurrent("redelivery-waits-for-publish: redelivers unacknowledged messages on an idle topic", async () => {
  await using world = await faultyBrokers();
  const first = await world.subscribe();
  await world.publish("older", "newest");
  const handled: string[] = [];
  void first.subscription.run(
    async ({ text }) => {
      handled.push(text());
      await (text() === "older" ? new Promise(() => {}) : undefined);
    },
    { concurrency: 2, order: "none" },
  );
  await eventually(() => first.subscription.status().handled, 1);
  expect(handled).toEqual(["older", "newest"]);
  await first.danube.close({ timeoutMs: 0 });
  const second = await world.subscribe();
  expect((await take(second.subscription, 1))[0]).toBe("older");
});

test.concurrent("resumed-subscription-stops, moved-stream-stays-open: catches up after a topic moves", async () => {
  await using world = await faultyBrokers();
  const { broker, owner, publish } = world;
  const { subscription } = await world.subscribe();
  const move = async () => {
    const next = 1 - owner();
    await broker.moveTopic(topic, next);
    await eventually(() => subscription.status().partitions[0]?.url, broker.urls[next]);
  };
  await publish("0");
  const texts = await take(subscription, 1);
  await move();
  await publish("1");
  texts.push(...(await take(subscription, 1)));
  await Promise.all(["2", "3", "4"].map((text) => broker.publish(topic, text)));
  await move();
  texts.push(...(await take(subscription, 3)));
  expect(texts).toEqual(numbered(5));
});

test.concurrent("killed-broker-loses-log: does not treat new messages with reused offsets as duplicates", async () => {
  await using world = await faultyBrokers();
  const { broker, owner, publish } = world;
  const { subscription } = await world.subscribe();
  await publish("0", "1", "2");
  const before = await take(subscription, 3);
  const killed = owner();
  await broker.kill(killed);
  await eventually(() => subscription.status().partitions[0]?.url, broker.urls[1 - killed]);
  await publish("3", "4", "5");
  expect([...before, ...(await take(subscription, 3))]).toEqual(numbered(6));
});

test.concurrent("standby-never-takes-over: a standby takes over when the active consumer disconnects", async () => {
  await using world = await faultyBrokers();
  const standby = await world.subscribe();
  const active = await world.subscribe();
  await eventually(() => standby.subscription.status().partitions[0]?.state, "standby");
  await world.publish("0");
  expect(await take(active.subscription, 1)).toEqual(["0"]);
  await active.danube.close({ timeoutMs: 0 });
  await world.publish("1");
  expect(await take(standby.subscription, 1)).toEqual(["1"]);
});
