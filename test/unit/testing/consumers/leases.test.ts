import { expect, test } from "vitest";
import { startBroker } from "../../../../src/entries/testing.ts";
import { connection, failure, subscriber } from "./fixture.ts";

const topic = "/default/orders";

// test/simulation/broker/leases.test.ts covers the deadlines.

async function start() {
  const broker = await startBroker();
  await broker.createTopic(topic);
  const conn = connection(broker.urls[0]);
  await subscriber({ topic, over: conn });
  return { broker, conn, [Symbol.asyncDispose]: () => broker.close() };
}

test.concurrent("rejects ExtendVisibility for an unknown subscription", async () => {
  await using fixture = await start();
  const msgId = { topicName: topic, topicOffset: 0n };
  expect(await failure(fixture.conn.consumers.extendVisibility({ msgId, subscriptionName: "t" }))).toBe(
    "Internal: Error extending visibility: Subscription not found",
  );
});

test.concurrent("rejects acks and deadline extensions that have no message ID", async () => {
  await using fixture = await start();
  const { extendVisibility, ack, nack } = fixture.conn.consumers;
  for (const call of [extendVisibility, ack, nack]) {
    expect(await failure(call({ subscriptionName: "s" }))).toBe("InvalidArgument: missing msg_id");
  }
  expect(fixture.broker.calls("ExtendVisibility")).toBe(1);
});
