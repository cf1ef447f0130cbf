// Bugs that the embedded broker emulates only if they are listed by name.
import { expect, test } from "vitest";
import { DispatchStrategy, ConsumerRequest_SubscriptionType as Type } from "../../../gen/danube/danube_api_pb.ts";
import { failure } from "../../support/grpc-consumers.ts";
import { withBroker } from "./grpc-fixture.ts";

const faults = [
  "new-subscription-waits-for-publish",
  "subscribe-counts-as-connected",
  "blocked-subscription-locks-topic",
  "key-shared-redelivers-late",
  "canceled-creation-orphans-topic",
] as const;

test("blocked-subscription-locks-topic: a waiting Nack delays other subscriptions until it is canceled", () =>
  withBroker(faults, async ({ connection, publisher, subscriber, sleep }) => {
    const { topic, send } = await publisher();
    const neighbor = await subscriber({ topic, subscription: "neighbor" });
    const stream = neighbor.receive();
    await send("earlier");
    await neighbor.ack(...(await stream.count(1)));
    await (await subscriber({ topic, subscription: "blocked" })).receive().accepted;
    await sleep(1_000);

    const { consumers } = connection();
    const nack = (timeoutMs: number) =>
      failure(
        consumers.nack({ subscriptionName: "blocked", msgId: { topicName: topic, topicOffset: 99n } }, { timeoutMs }),
      );
    while ((await nack(500)) === "no failure") {}
    const waiting = nack(1_500);
    await sleep(200);
    const health = neighbor.health();
    const missing = failure(consumers.nack({ subscriptionName: "missing", msgId: { topicName: topic } }));

    expect(await Promise.race([health, missing, sleep(700).then(() => "delayed")])).toBe("delayed");
    expect(await missing).toContain("Subscription not found");
    expect(await waiting).not.toBe("no failure");
    expect(await health).toBe("OK");
  }));

test("blocked-subscription-locks-topic: a consumer that leaves and reconnects stays connected", () =>
  withBroker(faults, async ({ connection, publisher, subscriber, sleep }) => {
    const { topic, send } = await publisher();
    await send("earlier");
    const consumer = await subscriber({ topic, subscription: "blocked" });
    const first = consumer.receive();
    await first.accepted;
    await sleep(1_000);
    const request = { subscriptionName: "blocked", msgId: { topicName: topic, topicOffset: 99n } };
    while ((await failure(connection().consumers.nack(request, { timeoutMs: 500 }))) === "no failure") {}

    first.leave();
    await sleep(200);
    expect(await consumer.health()).not.toBe("OK");
    const second = consumer.receive();
    await second.accepted;
    second.leave();
    await sleep(200);
    expect(await consumer.health()).toBe("OK");
  }));

test("key-shared-redelivers-late: a new stream receives an unacknowledged message only after its timeout", () =>
  withBroker(faults, async ({ publisher, subscriber, sleep, now }) => {
    const { topic, sendOne } = await publisher();
    const first = (await subscriber({ topic, type: Type.KeyShared })).receive();
    await sendOne("open", { key: "a" });
    await first.count(1);
    const deliveredAt = now();
    const consumer = await subscriber({ topic, type: Type.KeyShared });
    const second = consumer.receive();

    // Keep publishing, because Danube 0.15.1 also delays redeliveries while the topic is idle.
    for (let i = 0; !second.texts().includes("open") && i < 60; i++) {
      await consumer.ack(...second.messages.splice(0));
      await sendOne("other", { key: "b" });
      await sleep(1_000);
    }
    expect(second.texts()).toContain("open");
    expect(now() - deliveredAt).toBeGreaterThan(29_000);
  }));

test("canceled-creation-orphans-topic: no broker serves the topic", () =>
  withBroker(faults, async ({ connection, newTopicName, sleep }) => {
    const { producers } = connection();
    const request = () => ({
      producerName: "p",
      topicName: newTopicName(),
      dispatchStrategy: DispatchStrategy.Reliable,
    });
    await producers.createProducer(request());

    // The cancellation must arrive while the broker is writing the metadata.
    const retries: string[] = [];
    for (let attempt = 0; attempt < 60 && !retries.some((result) => result !== "no failure"); attempt++) {
      const topic = request();
      const controller = new AbortController();
      void sleep(1 + (attempt % 6)).then(() => controller.abort());
      await failure(producers.createProducer(topic, { signal: controller.signal }));
      await sleep(50);
      retries.push(await failure(producers.createProducer(topic)));
    }
    expect(retries.at(-1)).toContain("served by another broker");
  }));
