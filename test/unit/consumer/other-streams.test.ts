import { setTimeout as sleep } from "node:timers/promises";
import { test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { startRelay } from "../../soak/relay.ts";
import { connection } from "../testing/consumers/world.ts";

// Another client with the same consumer name completes only part of subscribing, as when it crashes or its call arrives
// late.

const subscription = "s";

test.concurrent("reattaches after another client subscribes without opening a stream", async ({ expect }) => {
  await using broker = await startBroker();
  const topicName = "/default/followed-up";
  await broker.createTopic(topicName);
  await using danube = connect({ brokers: broker.urls, onEvent() {} });
  const orders = await danube.subscribe({ topic: topicName, subscription, name: "n", type: "exclusive" });
  const other = connection(broker.urls[0]);
  await other.consumers.subscribe({ topicName, subscription, consumerName: "n" });
  other.cut();
  await expect.poll(() => orders.status().partitions[0]?.state).toBe("standby");
  await broker.publish(topicName, "here");
  for await (const message of orders.messages({ limit: 1, forMs: 25_000 })) {
    expect(message.text()).toBe("here");
  }
  await expect.poll(() => orders.status()).toMatchObject({ ready: true, handled: 1 });
}, 40_000);

test.concurrent("a standby consumer does not take messages from the active one", async ({ expect }) => {
  await using broker = await startBroker();
  const topic = "/default/left-to";
  await broker.createTopic(topic);
  const got: string[][] = [[], []];
  const clients = [0, 1].map(() => connect({ brokers: broker.urls, onEvent() {} }));
  for (const [i, danube] of clients.entries()) {
    const orders = await danube.subscribe({ topic, subscription, type: "exclusive" });
    void orders.run(({ text }) => got[i]?.push(text()));
  }
  const texts = Array.from({ length: 150 }, (_, i) => String(i));
  for (const text of texts) {
    await broker.publish(topic, text);
    await sleep(100);
  }
  await expect.poll(() => got[1], { timeout: 5_000 }).toEqual(texts);
  expect(got[0]).toEqual([]);
  expect(clients.map((danube) => danube.status().subscriptions[0]?.partitions[0]?.state)).toEqual([
    "standby",
    "attached",
  ]);
  await Promise.all(clients.map((danube) => danube.close()));
}, 40_000);

test.concurrent("immediately recovers messages that were sent to another stream", async ({ expect }) => {
  await using broker = await startBroker();
  const relay = await startRelay(broker.urls[0] as string);
  const topicName = "/default/meanwhile";
  await broker.createTopic(topicName);
  const other = connection(broker.urls[0]);
  const { consumerId } = await other.consumers.subscribe({ topicName, subscription, consumerName: "n" });
  const danube = connect({ brokers: relay.url, onEvent() {} });
  const orders = await danube.subscribe({ topic: topicName, subscription, name: "n", type: "exclusive" });
  for (const text of ["0", "1", "2"]) {
    await broker.publish(topicName, text);
  }
  await expect.poll(() => orders.status().partitions[0]?.unacknowledged).toBe(3);
  const streams = broker.calls("ReceiveMessages");
  broker.fault({ rpc: "ReceiveMessages", delayMs: 500 });
  relay.cut();
  // The client has resubscribed and is waiting for its stream.
  await expect.poll(() => broker.calls("ReceiveMessages")).toBe(streams + 1);
  const taken: string[] = [];
  for await (const { payload } of other.consumers.receiveMessages({ consumerId })) {
    taken.push(new TextDecoder().decode(payload));
  }
  expect(taken).toEqual(["0", "1", "2"]);
  await broker.publish(topicName, "3");
  const got: string[] = [];
  for await (const { text } of orders.messages({ limit: 4, forMs: 10_000 })) {
    got.push(text());
  }
  expect(got).toEqual(["0", "1", "2", "3"]);
  await expect.poll(() => orders.status().partitions).toMatchObject([{ state: "attached", unacknowledged: 0 }]);
  await danube.close();
  other.cut();
  await relay.close();
}, 30_000);
