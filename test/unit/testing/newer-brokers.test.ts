import { Code } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { TopicLookupResponse_LookupType as LookupType } from "../../../gen/danube/danube_api_pb.ts";
import { failure, startLegacyBroker } from "./generations.ts";

// Behavior added after 0.15, tested with plain gRPC calls. Leases and streams are tested in consumers/.

test("accepts dotted, multi-segment and single-segment topic names", async () => {
  await using fixture = await startLegacyBroker({ generation: "0.17", namespaces: ["iot"] });
  const { create06: create, discovery, producers, consumers } = fixture.calls;
  const names = [
    ["orders", "/default/orders"],
    ["orders.v1", "/default/orders.v1"],
    ["iot/sensors/heat.c", "/iot/sensors/heat.c"],
    ["/iot/a/b/c", "/iot/a/b/c"],
  ] as const;
  for (const [input, topicName] of names) {
    const { producerId } = await create({ producerName: "p", topicName: input, dispatchStrategy: 1 });
    expect(await discovery.topicLookup({ topic: input })).toMatchObject({ responseType: LookupType.Connect });
    expect(await discovery.topicPartitions({ topic: input })).toMatchObject({ partitions: [topicName] });
    await consumers.subscribe({ topicName: input, subscription: "s", consumerName: "c" });
    await producers.sendMessage({ msgId: { producerId, topicName } });
    await consumers.ack({ subscriptionName: "s", msgId: { topicName: input, topicOffset: 0n } });
    expect(fixture.broker.messages(topicName)).toHaveLength(1);
  }
  expect(fixture.broker.topics().map(({ topic }) => topic)).toEqual(names.map(([, topic]) => topic));
  for (const topic of ["", "/", "/default/", "/default//a", "/default/..", "/default/a b"]) {
    const invalid = `The topic: ${topic} has an invalid format, should be: /namespace_name/topic_name`;
    expect(await failure(discovery.topicLookup({ topic }))).toEqual([Code.InvalidArgument, invalid]);
  }
  await expect(fixture.broker.createTopic("a b")).rejects.toThrow("invalid format");
  await fixture.broker.createTopic("/default/d.o.t", { partitions: 2 });
});

test.each([
  ["0.15", "Unable to publish the message: the producer with id ID is not attached to topic name: /default/b"],
  ["0.17", "The producer with id ID is not authorized for topic /default/b"],
] as const)("Danube %s rejects a message from a producer that belongs to another topic", async (generation, text) => {
  await using fixture = await startLegacyBroker({ generation });
  const { create06: create, producers } = fixture.calls;
  const { producerId } = await create({ producerName: "p", topicName: "/default/a" });
  await create({ producerName: "p", topicName: "/default/b" });
  const send = producers.sendMessage({ msgId: { producerId, topicName: "/default/b" } });
  expect(await failure(send)).toEqual([Code.PermissionDenied, text.replace("ID", String(producerId))]);
});

test.each([
  ["0.15", [Code.PermissionDenied, "no binding"]],
  ["0.17", [Code.NotFound, "The consumer with the id 7 does not exist"]],
] as const)("Danube %s returns the same ReceiveMessages errors as the real broker", async (generation, expected) => {
  await using fixture = await startLegacyBroker({ generation });
  const { create06: create, consumers } = fixture.calls;
  await create({ producerName: "p", topicName: "/default/a" });
  const { consumerId } = await consumers.subscribe({ topicName: "/default/a", subscription: "s", consumerName: "c" });
  const receive = async (id: bigint) => {
    for await (const _ of consumers.receiveMessages({ consumerId: id })) {
      // No message is delivered.
    }
  };
  fixture.broker.fault({ rpc: "ReceiveMessages", code: Code.PermissionDenied, message: "no binding", times: 2 });
  expect(await failure(receive(7n))).toEqual(expected);
  expect(await failure(receive(consumerId))).toEqual([Code.PermissionDenied, "no binding"]);
});
