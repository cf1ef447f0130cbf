import { once } from "node:events";
import { connect, constants, type IncomingHttpHeaders } from "node:http2";
import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import {
  ReceiveRequestSchema,
  ConsumerRequest_SubscriptionType as Type,
} from "../../../../gen/danube/danube_api_pb.ts";
import { brokerUrl, connection, failure, newTopicName, publisher, subscriber, useBroker } from "./fixture.ts";

useBroker();

test.concurrent("rejects Subscribe for an unknown or invalid topic", async () => {
  const topic = newTopicName();
  expect(await failure(subscriber({ topic }))).toBe(`NotFound: Unable to find the topic: ${topic}`);
  expect(await failure(subscriber({ topic: "no name" }))).toBe(
    "InvalidArgument: The topic: no name has an invalid format, should be: /namespace_name/topic_name",
  );
});

test.concurrent("rejects a second consumer on an exclusive subscription", async () => {
  const { topic } = await publisher();
  const first = await subscriber({ topic, name: "first" });
  const expectedError = `PermissionDenied: Not able to subscribe to the topic ${topic} due to Not allowed to add the Consumer: second, the Exclusive subscription can't be shared with other consumers`;
  // The first consumer determines the subscription type.
  for (const type of [Type.Exclusive, Type.Shared, Type.KeyShared]) {
    expect(await failure(subscriber({ topic, name: "second", type }))).toBe(expectedError);
  }
  const stream = first.receive();
  await stream.accepted;
  stream.leave();
  await stream.ended;
  // A consumer without a stream holds the subscription until it is closed or expires.
  expect(await failure(subscriber({ topic, name: "second" }))).toBe(expectedError);
});

test.concurrent("rejects ReceiveMessages for an unknown consumer", async () => {
  const { consumers, health } = connection();
  const receiving = async () => {
    for await (const message of consumers.receiveMessages({ consumerId: 7n })) {
      throw new Error(`unexpected message ${message.requestId}`);
    }
  };
  expect(await failure(receiving())).toBe(
    "Unavailable: The consumer with the id 7 is not on this broker any more, subscribe again",
  );
  expect(await health.healthCheck({ client: 1, id: 7n })).toMatchObject({ status: 1 });
});

// Clients consider a stream open once its headers arrive.
test.concurrent("rejects a stream with a trailers-only response", async () => {
  const session = connect(brokerUrl());
  const headers = { ":method": "POST", ":path": "/danube.ConsumerService/ReceiveMessages" };
  const call = session.request({ ...headers, "content-type": "application/grpc", te: "trailers" });
  const request = toBinary(ReceiveRequestSchema, create(ReceiveRequestSchema, { consumerId: 7n }));
  call.end(Uint8Array.of(0, 0, 0, 0, request.length, ...request));
  const [response, flags] = (await once(call, "response")) as [IncomingHttpHeaders, number];
  session.destroy();
  expect(response["grpc-status"]).toBe("14");
  expect(flags & constants.NGHTTP2_FLAG_END_STREAM).toBe(constants.NGHTTP2_FLAG_END_STREAM);
});

test.concurrent("rejects acks for unknown topics and subscriptions", async () => {
  const { topic, send } = await publisher();
  const { consumers } = connection();
  const missingTopic = newTopicName();
  const requestFor = (topicName: string) => ({ msgId: { topicName, topicOffset: 99n } });
  const unknownTopic = { subscriptionName: "s", ...requestFor(missingTopic) };
  const unknownSubscription = { subscriptionName: "s", ...requestFor(topic) };
  expect(await failure(consumers.ack(unknownTopic))).toBe(`NotFound: topic ${missingTopic} does not exist`);
  expect(await failure(consumers.nack(unknownTopic))).toBe(`NotFound: topic ${missingTopic} does not exist`);
  expect(await failure(consumers.ack(unknownSubscription))).toBe(
    "Internal: Error acknowledging message: Subscription not found",
  );
  expect(await failure(consumers.nack(unknownSubscription))).toBe(
    "Internal: Error negatively acknowledging message: Subscription not found",
  );

  const consumer = await subscriber({ topic });
  const stream = consumer.receive();
  await send("0");
  const messages = await stream.count(1);
  // An unknown offset is accepted and ignored.
  await consumers.ack({ subscriptionName: "s", ...requestFor(topic) });
  await consumers.nack({ subscriptionName: "s", ...requestFor(topic) });
  await consumer.ack(...messages, ...messages);
  await send("1");
  await stream.count(2);
});

test.concurrent("rejects an ack without a message ID", async () => {
  const { consumers } = connection();
  expect(await failure(consumers.ack({ subscriptionName: "s" }))).toBe("InvalidArgument: missing msg_id");
  expect(await failure(consumers.nack({ subscriptionName: "s" }))).toBe("InvalidArgument: missing msg_id");
});

test.concurrent("rejects an unknown initial position, even for an unknown topic", async () => {
  const request = { topicName: newTopicName(), subscription: "s", consumerName: "c", initialPosition: 2 as 1 };
  expect(await failure(connection().consumers.subscribe(request))).toBe(
    "InvalidArgument: unknown initial_position 2: use Latest or Earliest",
  );
});
