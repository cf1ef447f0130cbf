import { Code, createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { expect, onTestFinished, test } from "vitest";
import {
  Discovery,
  DispatchStrategy,
  TopicLookupResponse_LookupType as LookupType,
} from "../../../gen/danube/danube_api_pb.ts";
import { type BrokerOptions, startBroker } from "../../../src/entries/testing.ts";
import { connection, failure } from "./consumers/fixture.ts";

// Lookups and producers, tested with plain gRPC calls. Leases and streams are tested in consumers/.

const { Reliable, NonReliable } = DispatchStrategy;

async function start(options: BrokerOptions = {}) {
  const broker = await startBroker(options);
  onTestFinished(() => broker.close());
  const { producers, consumers } = connection(broker.urls[0]);
  return {
    broker,
    producers,
    consumers,
    discovery: createClient(Discovery, createGrpcTransport({ baseUrl: broker.urls[0] as string })),
    create: (topicName: string, dispatchStrategy: DispatchStrategy = Reliable) =>
      producers.createProducer({ producerName: `p${dispatchStrategy}`, topicName, dispatchStrategy }),
  };
}

test("accepts dotted, multi-segment and single-segment topic names", async () => {
  const { broker, create, discovery, producers, consumers } = await start({ namespaces: ["iot"] });
  const names = [
    ["orders", "/default/orders"],
    ["orders.v1", "/default/orders.v1"],
    ["iot/sensors/heat.c", "/iot/sensors/heat.c"],
    ["/iot/a/b/c", "/iot/a/b/c"],
  ] as const;
  for (const [input, topicName] of names) {
    const { producerId } = await create(input);
    expect(await discovery.topicLookup({ topic: input })).toMatchObject({ responseType: LookupType.Connect });
    expect(await discovery.topicPartitions({ topic: input })).toMatchObject({ partitions: [topicName] });
    await consumers.subscribe({ topicName: input, subscription: "s", consumerName: "c" });
    await producers.sendMessage({ msgId: { producerId, topicName } });
    await consumers.ack({ subscriptionName: "s", msgId: { topicName: input, topicOffset: 0n } });
    expect(broker.messages(topicName)).toHaveLength(1);
  }
  expect(broker.topics().map(({ topic }) => topic)).toEqual(names.map(([, topic]) => topic));
  for (const topic of ["", "/", "/default/", "/default//a", "/default/..", "/default/a b"]) {
    expect(await failure(discovery.topicLookup({ topic }))).toBe(
      `InvalidArgument: The topic: ${topic} has an invalid format, should be: /namespace_name/topic_name`,
    );
  }
  await expect(broker.createTopic("a b")).rejects.toThrow("invalid format");
  await broker.createTopic("/default/d.o.t", { partitions: 2 });
});

test("a cluster makes the creator of a topic look it up again, even with a single broker", async () => {
  const { create } = await start({ mode: "cluster" });
  expect(await failure(create("a"))).toMatch(/^Unavailable: The topic metadata was created/);
});

test("refuses a new topic without a known dispatch strategy or namespace, or with a conflicting layout", async () => {
  const { broker, create } = await start();
  expect(await failure(create("a", 9 as DispatchStrategy))).toBe("InvalidArgument: Dispatch strategy is missing");
  expect(await failure(create("/none/a"))).toMatch(/^Unavailable: Unable to find the namespace none/);
  await create("b-part-0");
  expect(await failure(create("b"))).toMatch(/^AlreadyExists: /);
  expect(broker.topics()).toMatchObject([{ topic: "/default/b-part-0" }]);
});

test("accepts a non-reliable producer on a reliable topic, but not the reverse", async () => {
  const { broker, create } = await start();
  await create("reliable");
  await create("reliable", NonReliable);
  expect(broker.topics()[0]).toMatchObject({ dispatch: "reliable", producers: [{}, { name: "p0" }] });
  await create("other", NonReliable);
  expect(await failure(create("other"))).toMatch(/^FailedPrecondition: .* topic '\/default\/other' is non-reliable/);
});

test("rejects a message without an ID, or from a producer that belongs to another topic", async () => {
  const { create, producers } = await start();
  const { producerId } = await create("a");
  await create("b");
  expect(await failure(producers.sendMessage({}))).toMatch(/^Canceled/);
  expect(await failure(producers.sendMessage({ msgId: { producerId, topicName: "/default/b" } }))).toBe(
    `PermissionDenied: The producer with id ${producerId} is not authorized for topic /default/b`,
  );
});

test("ReceiveMessages looks up the consumer before it checks permissions", async () => {
  const { broker, create, consumers } = await start();
  await create("a");
  const { consumerId } = await consumers.subscribe({ topicName: "a", subscription: "s", consumerName: "c" });
  const receive = (id: bigint) => consumers.receiveMessages({ consumerId: id })[Symbol.asyncIterator]().next();
  broker.fault({ rpc: "ReceiveMessages", code: Code.PermissionDenied, message: "no binding", times: 2 });
  expect(await failure(receive(7n))).toMatch(/^Unavailable: The consumer with the id 7 is not on this broker/);
  expect(await failure(receive(consumerId))).toBe("PermissionDenied: no binding");
});
