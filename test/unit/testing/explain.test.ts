import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { expect, test } from "vitest";
import { TopicAdmin } from "../../../gen/danube_admin/danube_admin_pb.ts";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { connection, numbered, subscriber } from "./consumers/fixture.ts";

test("ExplainConsumerStall reports a subscription's consumers and backlog", async () => {
  await using broker = await startBroker();
  const topic = "/default/orders";
  await broker.createTopic(topic);
  const admin = createClient(TopicAdmin, createGrpcTransport({ baseUrl: broker.adminUrl }));
  const explain = () => admin.explainConsumerStall({ topic, subscription: "billing" });
  expect(await explain()).toMatchObject({ status: "subscription_not_found", consumerCount: 0n });

  const danube = connect({ brokers: broker.urls });
  const messages = await danube.subscribe({ topic, subscription: "billing" });
  expect(await explain()).toMatchObject({ status: "caught_up", consumerCount: 1n, backlog: 0n });
  for (let i = 0; i < 12; i++) {
    await broker.publish(topic, String(i));
  }
  const stalled = { status: "backlogged_or_stalled", consumerCount: 1n, backlog: 12n, inFlightCount: 10n };
  expect(await explain()).toMatchObject(stalled);

  await messages.close({ timeoutMs: 0 });
  await danube.close();
  const abandoned = { status: "no_active_consumers", consumerCount: 0n, backlog: 12n, inFlightCount: 0n };
  await expect.poll(explain).toMatchObject(abandoned);
});

test("ExplainConsumerStall counts the backlog from the oldest unacknowledged message", async () => {
  await using broker = await startBroker();
  const topic = "/default/orders";
  await broker.createTopic(topic);
  const consumer = await subscriber({ topic, over: connection(broker.urls[0]) });
  const stream = consumer.receive();
  await Promise.all(numbered(4).map((text) => broker.publish(topic, text)));
  await consumer.ack(...(await stream.count(4)).toSpliced(1, 1));
  const admin = createClient(TopicAdmin, createGrpcTransport({ baseUrl: broker.adminUrl }));
  expect(await admin.explainConsumerStall({ topic, subscription: "s" })).toMatchObject({
    backlog: 3n,
    inFlightCount: 1n,
  });
});
