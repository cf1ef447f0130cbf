import { Code, createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { expect, test } from "vitest";
import { DispatchStrategy, TopicAdmin } from "../../../gen/danube_admin/danube_admin_pb.ts";
import { connectAdmin } from "../../../src/entries/admin.ts";
import type { BrokerOptions, EmbeddedBroker, NewTopicOptions } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { connection, eventually, type Subscriber, sleep, subscriber } from "./consumers/world.ts";
import { failure } from "./generations.ts";

const topic = "/default/jobs";
const letters = `${topic}-dlq`;

/** A consumer of a topic with an intent. */
async function start(intent: NewTopicOptions["intent"], options: BrokerOptions = {}) {
  const broker = await startBroker({ generation: "0.17", redeliveryMs: 600, loadMs: 1, ...options });
  await broker.createTopic(topic, { intent });
  const consumer = await subscriber({ topic, over: connection(broker.urls[broker.topics()[0]?.owner ?? 0]) });
  return { broker, consumer, [Symbol.asyncDispose]: () => broker.close() };
}

/** Publishes a message and nacks it `times` times. */
async function refuse(broker: EmbeddedBroker, consumer: Subscriber, times: number) {
  const stream = consumer.receive();
  await broker.publish(topic, "poison", { attributes: { a: "1" }, key: "k" });
  for (let i = 0; i < times; i++) {
    const message = (await stream.count(i + 1))[i];
    await consumer.nack(message as NonNullable<typeof message>);
  }
  return stream;
}

test.concurrent.each([
  ["event_stream", 4, 1],
  ["task_queue", 6, 2],
] as const)(
  "%s: moves a failing message to an automatically created dead-letter topic",
  async (intent, deliveries, brokers) => {
    await using world = await start(intent, { brokers });
    const { broker, consumer } = world;
    const stream = await refuse(broker, consumer, deliveries);
    await broker.publish(topic, "next");
    await consumer.ack(...(await stream.count(deliveries + 1)).slice(deliveries));
    await broker.acknowledged(topic, "s");
    await eventually(() => broker.messages(letters).length, 1);
    expect(broker.messages(letters)).toMatchObject([
      {
        text: "poison",
        key: undefined,
        attributes: {
          a: "1",
          "x-original-topic": topic,
          "x-original-subscription": "s",
          "x-original-topic-offset": "0",
          "x-original-producer-id": expect.stringMatching(/^\d+$/),
          "x-original-broker-addr": "",
          "x-poison-policy": "dead_letter",
          "x-delivery-attempt": String(deliveries),
        },
      },
    ]);
    expect(broker.topics().find((one) => one.topic === letters)).toMatchObject({ dispatch: "reliable" });
  },
);

test.concurrent("records the last failure reason on a dead letter", async () => {
  await using world = await start("event_stream", { redeliveryMs: 2_000 });
  const { broker, consumer } = world;
  const stream = consumer.receive();
  await broker.publish(topic, "late");
  await broker.publish(topic, "refused");
  const { consumers } = connection(broker.urls[0]);
  while (broker.messages(letters).length < 2) {
    for (const { msgId } of stream.messages.splice(0)) {
      if (msgId?.topicOffset === 1n) {
        await consumers.nack({ subscriptionName: "s", msgId, reason: "no such order" });
      }
    }
    await sleep(1);
  }
  expect(
    broker
      .messages(letters)
      .map(({ text, attributes }) => [text, attributes["x-failure-reason"]])
      .sort(),
  ).toEqual([
    ["late", "ack timeout"],
    ["refused", "no such order"],
  ]);
});

test.concurrent("waits for the dead-letter topic to be created if autoCreateTopics is disabled", async () => {
  await using world = await start("event_stream", { autoCreateTopics: false });
  const { broker, consumer } = world;
  await refuse(broker, consumer, 4);
  await expect(broker.acknowledged(topic, "s", 100)).rejects.toMatchObject({ code: "TIMEOUT" });
  await broker.createTopic(letters);
  await broker.acknowledged(topic, "s");
});

test.concurrent("retains a failing message while the dead-letter topic cannot be created", async () => {
  await using world = await start("event_stream");
  const { broker, consumer } = world;
  // Brokers mistake this topic for a partition of the dead-letter topic.
  await broker.createTopic(`${letters}-old`);
  await refuse(broker, consumer, 4);
  await expect(broker.acknowledged(topic, "s", 100)).rejects.toMatchObject({ code: "TIMEOUT" });
  await using admin = connectAdmin(broker.adminUrl);
  await admin.topics.delete(`${letters}-old`);
  await broker.acknowledged(topic, "s");
  expect(broker.messages(letters)).toMatchObject([{ text: "poison" }]);
});

test.concurrent("the audit_log intent stops the subscription after eleven deliveries of a failing message", async () => {
  await using world = await start("audit_log");
  const { broker, consumer } = world;
  const stream = await refuse(broker, consumer, 11);
  await broker.publish(topic, "next");
  await sleep(300);
  expect(stream.texts()).toEqual(Array(11).fill("poison"));
});

test("applies the topic intent passed to the admin API", async () => {
  await using broker = await startBroker({ generation: "0.17" });
  const admin = createClient(TopicAdmin, createGrpcTransport({ baseUrl: broker.adminUrl }));
  await admin.createTopic({ name: "/default/live", intent: "realtime" });
  await admin.createTopic({ name: "/default/kept", intent: "Firehose", dispatchStrategy: DispatchStrategy.Reliable });
  await admin.createPartitionedTopic({ baseName: "/default/jobs", partitions: 2, intent: "work-queue" });
  await admin.createTopic({ name: "/default/plain", intent: " " });
  expect(broker.topics().map(({ topic, dispatch }) => [topic, dispatch])).toEqual([
    ["/default/live", "non-reliable"],
    ["/default/kept", "reliable"],
    ["/default/jobs-part-0", "reliable"],
    ["/default/jobs-part-1", "reliable"],
    ["/default/plain", "non-reliable"],
  ]);
  await subscriber({ topic: "/default/jobs-part-1", over: connection(broker.urls[0]) });
  await using policies = connectAdmin(broker.adminUrl);
  expect(await policies.subscriptions.failurePolicy("/default/jobs-part-1", "s")).toEqual({
    maxRedeliveryCount: 5,
    ackTimeoutMs: 30_000,
    baseRedeliveryDelayMs: 1_000,
    maxRedeliveryDelayMs: 60_000,
    backoffStrategy: "exponential",
    poisonPolicy: "dead-letter",
    deadLetterTopic: "/default/jobs-part-1-dlq",
  });
  expect(await failure(admin.createTopic({ name: "/default/x", intent: "fast" }))).toEqual([
    Code.InvalidArgument,
    "invalid stream intent: unknown stream intent 'fast' (expected: realtime, event_stream, task_queue, audit_log)",
  ]);
  expect(await failure(admin.createPartitionedTopic({ baseName: "/default/jobs", partitions: 3 }))).toEqual([
    Code.NotFound,
    expect.stringMatching(/^Unable to create the topic \/default\/jobs-part-0 due to .*already exists/),
  ]);
});

test("does not support topic intents before Danube 0.17", async () => {
  await using broker = await startBroker();
  const admin = createClient(TopicAdmin, createGrpcTransport({ baseUrl: broker.adminUrl }));
  await admin.createTopic({ name: topic, intent: "task_queue" });
  expect(broker.topics()).toMatchObject([{ topic, dispatch: "non-reliable" }]);
  await expect(broker.createTopic("/default/a", { intent: "task_queue" })).rejects.toThrow(
    /"intent" requires Danube 0\.17 or later/,
  );
  await using newer = await startBroker({ generation: "0.17" });
  const both = newer.createTopic("/default/a", { intent: "task_queue", dispatch: "reliable" });
  await expect(both).rejects.toThrow(/specify only one/);
  await expect(newer.createTopic("/default/a", { intent: "fast" as "realtime" })).rejects.toThrow(/must be one of/);
});
