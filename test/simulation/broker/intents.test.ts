import { expect } from "vitest";
import type { BrokerOptions, NewTopicOptions } from "../../../src/entries/testing.ts";
import { type Subscriber, subscriber } from "../../support/grpc-consumers.ts";
import { connectGrpc, ownerOf, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

const topic = "/default/jobs";
const letters = `${topic}-dlq`;

/** A consumer of a topic with an intent. */
async function start(sim: Simulation, intent: NewTopicOptions["intent"], options: BrokerOptions = {}) {
  const cluster = await sim.startCluster(options);
  await cluster.createTopic(topic, { intent });
  const consumer = await subscriber({ topic, over: connectGrpc(sim, cluster.urls[ownerOf(cluster, topic)]) });
  return { cluster, consumer };
}

/** Publishes a message and nacks it `times` times. */
async function nackRepeatedly(cluster: SimulatedCluster, consumer: Subscriber, times: number) {
  const stream = consumer.receive();
  await cluster.publish(topic, "poison", { attributes: { a: "1" }, key: "k" });
  for (let i = 0; i < times; i++) {
    const message = (await stream.count(i + 1, 120_000))[i];
    await consumer.nack(message as NonNullable<typeof message>);
  }
  return stream;
}

scenario.each([
  ["event_stream", 4, 1],
  ["task_queue", 6, 2],
])(
  "%s: moves a failing message to an automatically created dead-letter topic",
  async (sim, intent, deliveries, brokers) => {
    const { cluster, consumer } = await start(sim, intent, { brokers });
    const stream = await nackRepeatedly(cluster, consumer, deliveries);
    await cluster.publish(topic, "next");
    await consumer.ack(...(await stream.count(deliveries + 1)).slice(deliveries));
    await cluster.acknowledged(topic, "s", 60_000);
    await sim.eventually(() => expect(cluster.messages(letters).length).toEqual(1), shortWaitMs);
    expect(cluster.messages(letters)).toMatchObject([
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
    expect(cluster.topics().find((info) => info.topic === letters)).toMatchObject({ dispatch: "reliable" });
  },
);

scenario("records the last failure reason on a dead letter", async (sim) => {
  const { cluster, consumer } = await start(sim, "event_stream");
  const stream = consumer.receive();
  await cluster.publish(topic, "late");
  await cluster.publish(topic, "nacked");
  const { consumers } = connectGrpc(sim, cluster.urls[0]);
  while (cluster.messages(letters).length < 2) {
    for (const { msgId } of stream.messages.splice(0)) {
      if (msgId?.topicOffset === 1n) {
        await consumers.nack({ subscriptionName: "s", msgId, reason: "no such order" });
      }
    }
    await sim.sleep(100);
  }
  expect(
    cluster
      .messages(letters)
      .map(({ text, attributes }) => [text, attributes["x-failure-reason"]])
      .sort(),
  ).toEqual([
    ["late", "ack timeout"],
    ["nacked", "no such order"],
  ]);
});

scenario("waits for the dead-letter topic to be created if autoCreateTopics is disabled", async (sim) => {
  const { cluster, consumer } = await start(sim, "event_stream", { autoCreateTopics: false });
  await nackRepeatedly(cluster, consumer, 4);
  await expect(cluster.acknowledged(topic, "s", 5_000)).rejects.toMatchObject({ code: "TIMEOUT" });
  await cluster.createTopic(letters);
  await cluster.acknowledged(topic, "s", 60_000);
});

scenario("retains a failing message while the dead-letter topic cannot be created", async (sim) => {
  const { cluster, consumer } = await start(sim, "event_stream");
  // A partitioned topic has taken the name.
  await cluster.createTopic(letters, { partitions: 1 });
  await nackRepeatedly(cluster, consumer, 4);
  await expect(cluster.acknowledged(topic, "s", 5_000)).rejects.toMatchObject({ code: "TIMEOUT" });
  const admin = sim.spawn().connectAdmin();
  await admin.topics.delete(letters);
  await cluster.acknowledged(topic, "s", 60_000);
  expect(cluster.messages(letters)).toMatchObject([{ text: "poison" }]);
});

scenario("the audit_log intent stops the subscription after eleven deliveries of a failing message", async (sim) => {
  const { cluster, consumer } = await start(sim, "audit_log");
  const stream = await nackRepeatedly(cluster, consumer, 11);
  await cluster.publish(topic, "next");
  await sim.sleep(120_000);
  expect(stream.texts()).toEqual(Array(11).fill("poison"));
});
