import { expect, test } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../../gen/danube/danube_api_pb.ts";
import { type BrokerGeneration, type BrokerOptions, startBroker } from "../../../../src/entries/testing.ts";
import { connection, failure, sleep, subscriber } from "./fixture.ts";

const topic = "/default/orders";
const redeliveryMs = 300;

/** A consumer with one unacknowledged message whose ack deadline it can extend. */
async function start(
  type: Type = Type.Exclusive,
  generation: BrokerGeneration = "0.17",
  faults: BrokerOptions["faults"] = [],
) {
  const broker = await startBroker({ generation, redeliveryMs, faults });
  await broker.createTopic(topic);
  const conn = connection(broker.urls[0]);
  const consumer = await subscriber({ topic, type, over: conn });
  const stream = consumer.receive();
  const publishedAt = performance.now();
  await broker.publish(topic, "long");
  const [message] = await stream.count(1);
  return {
    broker,
    conn,
    consumer,
    stream,
    publishedAt,
    message: message as NonNullable<typeof message>,
    extend: (extensionMs: number) =>
      conn.consumers.extendVisibility({
        requestId: 7n,
        subscriptionName: "s",
        extensionMs: BigInt(extensionMs),
        ...(message?.msgId && { msgId: message.msgId }),
      }),
    [Symbol.asyncDispose]: () => broker.close(),
  };
}

test.concurrent.each([
  ["exclusive", Type.Exclusive],
  ["shared", Type.Shared],
  ["failover", Type.Failover],
  ["key-shared", Type.KeyShared],
] as const)("%s: adds up ack deadline extensions before redelivering a message", async (_, type) => {
  await using fixture = await start(type);
  for (let i = 0; i < 2; i++) {
    const before = Date.now();
    const { requestId, success, newDeadlineMs } = await fixture.extend(400);
    expect({ requestId, success }).toEqual({ requestId: 7n, success: true });
    // The reported deadline is relative to now, regardless of the previous deadline.
    expect(Number(newDeadlineMs)).toBeGreaterThanOrEqual(before + 400);
    expect(Number(newDeadlineMs)).toBeLessThanOrEqual(Date.now() + 400);
  }
  await fixture.stream.count(2);
  expect(performance.now() - fixture.publishedAt).toBeGreaterThanOrEqual(redeliveryMs + 800);
});

test.concurrent("does not extend the deadline of an acknowledged message", async () => {
  await using fixture = await start();
  await fixture.consumer.ack(fixture.message);
  expect(await fixture.extend(400)).toMatchObject({ requestId: 7n, success: false, newDeadlineMs: 0n });
});

test.concurrent("redelivery-waits-for-publish: ExtendVisibility blocks until the next publish", async () => {
  await using fixture = await start(Type.Exclusive, "0.17", ["redelivery-waits-for-publish"]);
  await fixture.broker.publish(topic, "newest");
  await fixture.consumer.ack(...(await fixture.stream.count(2)).slice(1));
  let hasResponded = false;
  const extending = fixture.extend(1_000).then(({ success }) => (hasResponded = success));
  await sleep(200);
  expect(hasResponded).toBe(false);
  await fixture.broker.publish(topic, "next");
  await extending;
  expect(hasResponded).toBe(true);
});

test.concurrent("rejects ExtendVisibility for an unknown subscription", async () => {
  await using fixture = await start();
  const msgId = { topicName: topic, topicOffset: 0n };
  expect(await failure(fixture.conn.consumers.extendVisibility({ msgId, subscriptionName: "t" }))).toBe(
    "Internal: Error extending visibility: Subscription not found",
  );
});

test.concurrent.each([
  ["0.15", "Unimplemented: ", /^Canceled/],
  ["0.17", "InvalidArgument: missing msg_id", /^InvalidArgument: missing msg_id$/],
  ["0.19", "InvalidArgument: missing msg_id", /^InvalidArgument: missing msg_id$/],
] as const)(
  "Danube %s rejects acks and deadline extensions that have no message ID",
  async (generation, extending, acknowledging) => {
    await using fixture = await start(Type.Exclusive, generation);
    const { consumers } = fixture.conn;
    expect(await failure(consumers.extendVisibility({ subscriptionName: "s" }))).toBe(extending);
    expect(await failure(consumers.ack({ subscriptionName: "s" }))).toMatch(acknowledging);
    expect(await failure(consumers.nack({ subscriptionName: "s" }))).toMatch(acknowledging);
    expect(fixture.broker.calls("ExtendVisibility")).toBe(1);
  },
);
