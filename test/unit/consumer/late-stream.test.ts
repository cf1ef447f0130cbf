import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";

// The broker processes the first ReceiveMessages after the client has abandoned it and opened another stream. The
// broker would end the new stream in favor of the abandoned one, leaving the consumer on standby forever.
test("stays attached when an abandoned ReceiveMessages call reaches the broker late", async () => {
  await using broker = await startBroker();
  const topic = "/default/late-stream";
  await broker.createTopic(topic);
  await using danube = connect({ brokers: broker.urls, attemptTimeoutMs: 100, onEvent() {} });
  // The first call is only a permission check.
  broker.fault({ rpc: "ReceiveMessages", code: 5 });
  broker.fault({ rpc: "ReceiveMessages", delayMs: 400 });
  const subscription = await danube.subscribe({ topic, subscription: "s", type: "exclusive" });
  expect(broker.calls("ReceiveMessages")).toBeGreaterThan(2);
  await sleep(500);
  expect(subscription.status().partitions).toMatchObject([{ state: "attached" }]);
  await broker.publish(topic, "here");
  for await (const message of subscription.messages({ limit: 1, forMs: 5_000 })) {
    expect(message.text()).toBe("here");
  }
  expect(subscription.status().handled).toBe(1);
});

test("a consumer reclaims its stream if another client uses the same generated name", async () => {
  await using broker = await startBroker();
  const topic = "/default/taken-stream";
  await broker.createTopic(topic);
  await using danube = connect({ brokers: broker.urls, onEvent() {} });
  await using another = connect({ brokers: broker.urls, onEvent() {} });
  const subscription = await danube.subscribe({ topic, subscription: "s" });
  const { name } = subscription;
  const thief = await another.subscribe({ topic, subscription: "s", name });
  await expect.poll(() => thief.status().partitions).toMatchObject([{ state: "standby" }]);
  expect(subscription.status().partitions).toMatchObject([{ state: "attached" }]);
  await broker.publish(topic, "here");
  for await (const message of subscription.messages({ limit: 1, forMs: 5_000 })) {
    expect(message.text()).toBe("here");
  }
  expect(subscription.status().handled).toBe(1);
}, 30_000);
