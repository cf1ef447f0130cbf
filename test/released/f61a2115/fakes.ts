// Each fake has exactly the required members, so a new required member fails the type check.
import { deepEqual } from "node:assert/strict";
import { type Danube, type LazyProducer, lazyProducer, type MessageId, type Producer } from "@danube-messaging/client";
import type { SuspendableBroker } from "@danube-messaging/client/testing";

const done = async (): Promise<void> => {};
const sent: unknown[] = [];
const topic = "/default/a";
const url = "http://broker.test:6650";

async function send(payload: unknown): Promise<MessageId> {
  sent.push(payload);
  return { topic, producer: "fake", session: "0", sequence: 1n };
}

const lazy: LazyProducer = { send, ready: done, flush: done, close: done, [Symbol.asyncDispose]: done };

// lazyProducer requires only createProducer.
const producer: Producer<unknown> = {
  ...lazy,
  send,
  writable: () => new WritableStream(),
  topic,
  name: "fake",
  partitions: 0,
  dispatch: "reliable",
};
const danube: Pick<Danube, "createProducer"> = { createProducer: async <T>() => producer as Producer<T> };

export const broker: SuspendableBroker = {
  urls: [url],
  adminUrl: url,
  webUrl: undefined,
  messages: () => [],
  topics: () => [],
  calls: () => 0,
  fault: () => () => {},
  createTopic: done,
  publish: done,
  acknowledged: done,
  moveTopic: done,
  unloadTopic: done,
  kill: done,
  restart: done,
  suspend() {},
  resume() {},
  close: done,
  [Symbol.asyncDispose]: done,
};

// An application that runs against the fakes

for (const orders of [lazy, lazyProducer(danube, { topic })]) {
  await orders.ready();
  await orders.send("order");
  await orders.flush();
  await orders.close();
}
deepEqual(sent, ["order", "order"]);
