import { expect, test } from "vitest";
import { type BrokerGeneration, startBroker } from "../../../../src/entries/testing.ts";
import { connection, failure, subscriber } from "./fixture.ts";

const topic = "/default/orders";

// test/simulation/broker/leases.test.ts covers the deadlines.

async function start(generation: BrokerGeneration = "0.17") {
  const broker = await startBroker({ generation });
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

test.concurrent.each([
  ["0.15", "Unimplemented: ", /^Canceled/],
  ["0.17", "InvalidArgument: missing msg_id", /^InvalidArgument: missing msg_id$/],
  ["0.19", "InvalidArgument: missing msg_id", /^InvalidArgument: missing msg_id$/],
] as const)(
  "Danube %s rejects acks and deadline extensions that have no message ID",
  async (generation, extending, acknowledging) => {
    await using fixture = await start(generation);
    const { consumers } = fixture.conn;
    expect(await failure(consumers.extendVisibility({ subscriptionName: "s" }))).toBe(extending);
    expect(await failure(consumers.ack({ subscriptionName: "s" }))).toMatch(acknowledging);
    expect(await failure(consumers.nack({ subscriptionName: "s" }))).toMatch(acknowledging);
    expect(fixture.broker.calls("ExtendVisibility")).toBe(1);
  },
);
