import { Code } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { TopicLookupResponse_LookupType as LookupType } from "../../../gen/danube/danube_api_pb.ts";
import { failure, startOld } from "./generations.ts";

// Behavior added after 0.15, tested with plain gRPC calls. Leases and streams are tested in consumers/.

test("accepts dotted, multi-segment and single-segment topic names", async () => {
  await using world = await startOld({ generation: "0.17", namespaces: ["iot"] });
  const { create06: create, discovery, producers, consumers } = world.calls;
  const names = [
    ["orders", "/default/orders"],
    ["orders.v1", "/default/orders.v1"],
    ["iot/sensors/heat.c", "/iot/sensors/heat.c"],
    ["/iot/a/b/c", "/iot/a/b/c"],
  ] as const;
  for (const [given, topicName] of names) {
    const { producerId } = await create({ producerName: "p", topicName: given, dispatchStrategy: 1 });
    expect(await discovery.topicLookup({ topic: given })).toMatchObject({ responseType: LookupType.Connect });
    expect(await discovery.topicPartitions({ topic: given })).toMatchObject({ partitions: [topicName] });
    await consumers.subscribe({ topicName: given, subscription: "s", consumerName: "c" });
    await producers.sendMessage({ msgId: { producerId, topicName } });
    await consumers.ack({ subscriptionName: "s", msgId: { topicName: given, topicOffset: 0n } });
    expect(world.broker.messages(topicName)).toHaveLength(1);
  }
  expect(world.broker.topics().map(({ topic }) => topic)).toEqual(names.map(([, topic]) => topic));
  for (const topic of ["", "/", "/default/", "/default//a", "/default/..", "/default/a b"]) {
    const invalid = `The topic: ${topic} has an invalid format, should be: /namespace_name/topic_name`;
    expect(await failure(discovery.topicLookup({ topic }))).toEqual([Code.InvalidArgument, invalid]);
  }
  await expect(world.broker.createTopic("plain")).rejects.toThrow("invalid format");
  await world.broker.createTopic("/default/d.o.t", { partitions: 2 });
});

test.each([
  ["0.15", "Unable to publish the message: the producer with id ID is not attached to topic name: /default/b"],
  ["0.17", "The producer with id ID is not authorized for topic /default/b"],
] as const)("Danube %s rejects a message from a producer that belongs to another topic", async (generation, text) => {
  await using world = await startOld({ generation });
  const { create06: create, producers } = world.calls;
  const { producerId } = await create({ producerName: "p", topicName: "/default/a" });
  await create({ producerName: "p", topicName: "/default/b" });
  const send = producers.sendMessage({ msgId: { producerId, topicName: "/default/b" } });
  expect(await failure(send)).toEqual([Code.PermissionDenied, text.replace("ID", String(producerId))]);
});

test.each([
  ["0.15", [Code.PermissionDenied, "no binding"]],
  ["0.17", [Code.NotFound, "The consumer with the id 7 does not exist"]],
] as const)("Danube %s returns the same ReceiveMessages errors as the real broker", async (generation, expected) => {
  await using world = await startOld({ generation });
  const { create06: create, consumers } = world.calls;
  await create({ producerName: "p", topicName: "/default/a" });
  const { consumerId } = await consumers.subscribe({ topicName: "/default/a", subscription: "s", consumerName: "c" });
  const receive = async (id: bigint) => {
    for await (const _ of consumers.receiveMessages({ consumerId: id })) {
      // No message is delivered.
    }
  };
  world.broker.fault({ rpc: "ReceiveMessages", code: Code.PermissionDenied, message: "no binding", times: 2 });
  expect(await failure(receive(7n))).toEqual(expected);
  expect(await failure(receive(consumerId))).toEqual([Code.PermissionDenied, "no binding"]);
});
