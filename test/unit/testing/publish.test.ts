import { expect, test } from "vitest";
import type { DanubeError } from "../../../src/errors.ts";
import { hashModulo } from "../../../src/lib/hash.ts";
import { startBroker, startUnrecordedBroker } from "../../../src/testing/start.ts";
import { openReader } from "../../../src/testing/utilities/open-reader.ts";
import { rejection } from "../../support/outcomes.ts";

const topic = "/default/orders";

test("publish() delivers messages without a producer", async () => {
  await using broker = await startBroker();
  await broker.createTopic(topic);
  const reader = await openReader({ brokers: broker.urls }, topic, { subscription: "billing" });
  await broker.publish(topic, "order 1", { key: "user-1", attributes: { a: "b" }, producer: "shop" });
  await broker.publish(topic, new Uint8Array([1, 2]));
  const [first, second] = await reader.take(2);
  expect(first).toMatchObject({ text: "order 1", key: "user-1", attributes: { a: "b" }, producer: "shop", offset: 0n });
  expect(second).toMatchObject({ payload: new Uint8Array([1, 2]), producer: "test", offset: 1n });
  await broker.acknowledged(topic, "billing");
  expect(broker.messages(topic).map(({ text }) => text)[0]).toBe("order 1");
  reader.close();
});

test("acknowledged() reports why messages are not acknowledged", async () => {
  await using broker = await startBroker();
  expect(await rejection(broker.acknowledged(topic, "billing"))).toEqual(
    new RangeError("topic /default/orders not found; create it with createTopic()"),
  );
  await broker.createTopic(topic);
  const error = await rejection(broker.acknowledged(topic, "billing", 10));
  expect(error).toMatchObject({ code: "TIMEOUT" });
  expect((error as DanubeError).message).toContain(
    "subscription billing not found on /default/orders (existing subscriptions: none)",
  );

  const reader = await openReader({ brokers: broker.urls }, topic);
  await broker.publish(topic, "order 0");
  await reader.take(1);
  await broker.acknowledged(topic, "reader");
  reader.close();
  for (let i = 1; i <= 7; i++) {
    await broker.publish(topic, `order ${i}`);
  }
  const missing = (await rejection(broker.acknowledged(topic, "reader", 10))) as DanubeError;
  expect(missing.message).toContain(
    'subscription reader has 7 unacknowledged message(s) on /default/orders: 1 "order 1", 2 "order 2", 3 "order 3", 4 "order 4", 5 "order 5", …',
  );
  await broker.createTopic("/default/news", { dispatch: "non-reliable" });
  expect(await rejection(broker.acknowledged("/default/news", "reader"))).toBeInstanceOf(RangeError);
});

test("publish() routes keys to the same partitions as the client", async () => {
  await using broker = await startBroker({ brokers: 2 });
  await broker.createTopic(topic, { partitions: 11 });
  expect(broker.topics()).toHaveLength(11);
  for (const key of ["a", "b", "c"]) {
    await broker.publish(topic, key, { key });
    expect(broker.messages(`${topic}-part-${hashModulo(key, 11)}`).map(({ text }) => text)).toContain(key);
  }
  for (let i = 0; i < 22; i++) {
    await broker.publish(topic, "each in turn");
  }
  const counts = broker
    .topics()
    .map((info) => broker.messages(info.topic).filter(({ key }) => key === undefined).length);
  expect(counts).toEqual(Array(11).fill(2));
});

test("publish() waits for failover after the topic owner is killed", async () => {
  await using broker = await startBroker({ brokers: 2, failoverMs: 100 });
  await broker.createTopic(topic);
  const owner = broker.topics()[0]?.owner ?? 0;
  await broker.kill(owner);
  await broker.publish(topic, "late");
  expect(broker.messages(topic)).toMatchObject([{ text: "late", broker: 1 - owner }]);
});

test("createTopic() and publish() reject invalid arguments", async () => {
  await using broker = await startBroker();
  await broker.createTopic(topic);
  expect(await rejection(broker.createTopic(topic))).toEqual(new RangeError("topic /default/orders already exists"));
  expect(await rejection(broker.publish(topic, { a: 1 } as unknown as string))).toBeInstanceOf(TypeError);
  expect(await rejection(broker.publish(topic, "x", { keys: "a" } as object))).toBeInstanceOf(TypeError);
  expect(await rejection(broker.createTopic("/default/t", { dispatch: "no" as "reliable" }))).toBeInstanceOf(TypeError);
  expect(await rejection(broker.publish("/default/nothing", "x"))).toBeInstanceOf(RangeError);
});

test("openReader() rejects a partitioned topic, and reads the partition that it suggests", async () => {
  await using broker = await startBroker();
  await broker.createTopic(topic, { partitions: 1 });
  await expect(openReader({ brokers: broker.urls }, topic)).rejects.toThrow(/is partitioned.*orders-part-0/);
  const reader = await openReader({ brokers: broker.urls }, `${topic}-part-0`);
  await broker.publish(topic, "order");
  expect(await reader.take(1)).toMatchObject([{ text: "order" }]);
  reader.close();
});

test.each(["reliable", "non-reliable"] as const)(
  "the CLI's broker delivers %s messages without keeping a history",
  async (dispatch) => {
    await using broker = await startUnrecordedBroker({});
    await broker.createTopic(topic, { dispatch });
    const reader = await openReader({ brokers: broker.urls }, topic);
    await broker.publish(topic, "order 1");
    expect(await reader.take(1)).toMatchObject([{ text: "order 1" }]);
    reader.close();
    expect(broker.messages(topic)).toEqual([]);
  },
);
