import { type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { ReadRequest } from "./subscriber.ts";
import { startWorker, type Worker } from "./workerd.ts";

// Workers that consume over their own sockets, in workerd.

const topic = "/default/orders";
let worker: Worker;
let broker: EmbeddedBroker;
let request: (readRequest?: Partial<ReadRequest>) => Promise<string[]>;

beforeAll(async () => {
  broker = await startBroker({ brokers: 3 });
  await broker.createTopic(topic, { dispatch: "reliable" });
  worker = await startWorker("subscriber.ts", { durableObjects: { OBJECTS: "Subscriber" } });
  request = (readRequest) => worker.request({ brokers: [...broker.urls], topic, ...readRequest });
}, 30_000);

afterAll(async () => {
  expect(await worker.problems()).toEqual([]);
  await worker.close();
  await broker.close();
});

async function publish(texts: readonly string[]): Promise<void> {
  for (const text of texts) {
    await broker.publish(topic, text);
  }
}

test("each request resumes consuming where the previous request stopped", async () => {
  expect(await request({ forMs: 1 })).toEqual([]);
  await publish(["1", "2", "3", "4", "5"]);
  expect(await request({ limit: 2 })).toEqual(["1", "2"]);
  expect(await request({ limit: 3 })).toEqual(["3", "4", "5"]);
  await broker.acknowledged(topic, "requests");
});

test("a Durable Object keeps consuming between requests", async () => {
  const object = "one";
  expect(await request({ object })).toEqual([]);
  await publish(["a", "b"]);
  await broker.acknowledged(topic, "object");
  expect(await request({ object })).toEqual(["a", "b"]);
  const owner = broker.topics()[0]?.owner ?? 0;
  await broker.moveTopic(topic, (owner + 1) % 3);
  await publish(["c"]);
  await broker.acknowledged(topic, "object");
  expect(await request({ object, closes: true })).toEqual(["a", "b", "c"]);
  await publish(["d"]);
  expect(await request({ object })).toEqual(["a", "b", "c"]);
});
