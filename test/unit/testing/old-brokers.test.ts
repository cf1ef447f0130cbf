import { Code } from "@connectrpc/connect";
import { expect, test } from "vitest";
import {
  type HealthCheckRequest_ClientType,
  TopicLookupResponse_LookupType,
  ConsumerRequest_SubscriptionType as Type,
} from "../../../gen/danube/danube_api_pb.ts";
import { ErrorType, Schema_TypeSchema } from "../../../gen/danube_0_4/danube_api_pb.ts";
import type { BrokerGeneration } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { failure, type LegacyFixture, startLegacyBroker } from "./generations.ts";

const topicName = "/default/t";
const schema = { name: "s", typeSchema: Schema_TypeSchema.JSON, schemaData: new TextEncoder().encode("{}") };
const reliableOptions = { segmentSize: 20n, retentionPeriod: 60n };

/** Creates a producer using the request format of the given broker version. */
function produce({ calls, settle }: LegacyFixture, generation: BrokerGeneration, topic = topicName): Promise<bigint> {
  const identity = { producerName: "p", topicName: topic };
  return settle(() => {
    if (generation === "0.4") {
      return calls.create04({ ...identity, schema, dispatchStrategy: { strategy: 1, reliableOptions } });
    }
    return generation === "0.5"
      ? calls.create05({ ...identity, schema, dispatchStrategy: 1 })
      : calls.create06({ ...identity, dispatchStrategy: 1 });
  });
}

test("names the invalid option in errors", async () => {
  await expect(startBroker({ generation: "0.8" as "0.7" })).rejects.toThrow(/"generation" must be one of "0.4", "0.5"/);
  await expect(startBroker({ generation: "0.4", mode: "standalone" })).rejects.toThrow(/"mode" must be "cluster"/);
  const connectUrl = "http://danube.example:6650";
  await expect(startBroker({ generation: "0.7", proxy: true })).rejects.toThrow(/"proxy"/);
  await expect(startBroker({ generation: "0.7", connectUrl })).rejects.toThrow(/"connectUrl"/);
  await expect(startBroker({ proxy: true, connectUrl })).rejects.toThrow(/cannot be combined with "connectUrl"/);
  await expect(startBroker({ apiKeys: ["k"] })).rejects.toThrow(TypeError);
});

test.each(["0.4", "0.5", "0.6"] as const)("Danube %s reports the error type in a trailer", async (generation) => {
  await using fixture = await startLegacyBroker({ generation, autoCreateTopics: false });
  const { discovery, health, consumers, create06, create05, create04, producers } = fixture.calls;
  const unknown = [Code.InvalidArgument, `Unable to find the requested topic: ${topicName}`, ErrorType.TOPIC_NOT_FOUND];
  expect(await failure(discovery.topicLookup({ topic: topicName }))).toEqual(unknown);
  const invalid = "The topic: t has an invalid format, should be: /namespace_name/topic_name";
  const badName = [Code.InvalidArgument, invalid, ErrorType.INVALID_TOPIC_NAME];
  expect(await failure(discovery.topicLookup({ topic: "t" }))).toEqual(badName);
  expect(await failure(discovery.topicPartitions({ topic: "t" }))).toEqual(badName);
  expect(await failure(consumers.subscribe({ topicName: "t" }))).toEqual(badName);
  const create = { "0.4": create04, "0.5": create05, "0.6": create06 }[generation];
  expect(await failure(create({ producerName: "p", topicName: "t" }))).toEqual(badName);
  const missing = [Code.InvalidArgument, `Unable to find the topic: ${topicName}`, ErrorType.TOPIC_NOT_FOUND];
  expect(await failure(create({ producerName: "p", topicName }))).toEqual(missing);
  expect(await failure(health.healthCheck({ client: 7 as HealthCheckRequest_ClientType }))).toEqual([
    Code.InvalidArgument,
    "Invalid client type",
    0,
  ]);
  // Some errors have no trailer.
  const msgId = { producerId: 9n, topicName, brokerAddr: "" };
  expect(await failure(producers.sendMessage({ msgId }))).toEqual([
    Code.NotFound,
    "The producer with id 9 does not exist",
  ]);
});

test.each(["0.7", "0.15"] as const)("Danube %s reports errors without a trailer", async (generation) => {
  await using fixture = await startLegacyBroker({ generation });
  const { discovery } = fixture.calls;
  const unknown = [Code.NotFound, `Unable to find the requested topic: ${topicName}`];
  expect(await failure(discovery.topicLookup({ topic: topicName }))).toEqual(unknown);
});

test.each(["0.4", "0.5", "0.6", "0.7"] as const)(
  "Danube %s advertises its address without a URL scheme",
  async (generation) => {
    await using fixture = await startLegacyBroker({ generation, brokers: 2, advertisedHost: "broker.internal" });
    const { broker, callsWith } = fixture;
    await produce(fixture, generation).catch(() => {});
    const owner = broker.topics()[0]?.owner as number;
    const { host, port } = new URL(broker.urls[owner] as string);
    const { Connect, Redirect } = TopicLookupResponse_LookupType;
    const lookup = async (at: number) => {
      const response = await callsWith({ at }).discovery.topicLookup({ topic: topicName });
      return [response.responseType, response.connectUrl, response.brokerUrl, response.proxy];
    };
    await expect.poll(() => lookup(owner)).toEqual([Connect, host, "", false]);
    expect(await lookup(1 - owner)).toEqual([Redirect, `http://broker.internal:${port}`, "", false]);
  },
);

test.each(["0.4", "0.5"] as const)("Danube %s returns a topic's schema from GetSchema", async (generation) => {
  await using fixture = await startLegacyBroker({ generation });
  const { oldDiscovery } = fixture.calls;
  await produce(fixture, generation, "/default/t-part-0");
  const { schema: reportedSchema } = await oldDiscovery.getSchema({ topic: "/default/t" });
  expect(reportedSchema).toMatchObject({ name: "s", typeSchema: 3 });
  expect(new TextDecoder().decode(reportedSchema?.schemaData)).toBe("{}");
  expect(await failure(oldDiscovery.getSchema({ topic: "/default/u" }))).toEqual([
    Code.NotFound,
    "Unable to find the requested topic: /default/u",
    ErrorType.TOPIC_NOT_FOUND,
  ]);
  expect(fixture.broker.calls("GetSchema")).toBe(2);
});

const absent = [Code.Unimplemented, ""] as const;

test("returns Unimplemented for RPCs that the emulated broker version does not support", async () => {
  await using four = await startLegacyBroker({ generation: "0.4" });
  expect(await failure(four.calls.registry.listVersions({ subject: "s" }))).toEqual(absent);
  expect(await failure(four.calls.consumers.nack({}))).toEqual(absent);
  expect(four.broker.calls("ListVersions")).toBe(1);
  await using six = await startLegacyBroker({ generation: "0.6" });
  expect(await failure(six.calls.oldDiscovery.getSchema({ topic: topicName }))).toEqual(absent);
  expect(await failure(six.calls.registry.listSubjects({}))).toEqual(absent);
  expect(await failure(six.calls.registry.listVersions({ subject: "s" }))).toEqual([
    Code.NotFound,
    "subject 's' not found",
  ]);
  await using newest = await startLegacyBroker({});
  expect(await failure(newest.calls.auth.authenticate({ apiKey: "k" }))).toEqual(absent);
  expect(await failure(newest.calls.oldDiscovery.getSchema({ topic: topicName }))).toEqual(absent);
  expect(await newest.calls.registry.listSubjects({})).toMatchObject({ subjects: [] });
});

test.each(["0.4", "0.7"] as const)("Danube %s exchanges API keys for tokens", async (generation) => {
  await using fixture = await startLegacyBroker({ generation, brokers: 2, apiKeys: ["key"], tokens: ["fixed"] });
  const { calls, callsWith } = fixture;
  const lookup = (token: string, at: number) =>
    failure(callsWith({ at }).discovery.topicPartitions({ topic: "t" }, { headers: { authorization: token } }));
  expect(await failure(calls.discovery.topicPartitions({ topic: "t" }))).toEqual([
    Code.Unauthenticated,
    "Authorization token is missing",
  ]);
  expect(await lookup("wrong", 0)).toEqual([Code.Unauthenticated, "Invalid token"]);
  const kind = generation === "0.4" ? [ErrorType.UNKNOWN_ERROR] : [];
  const invalid = [Code.InvalidArgument, "Invalid API key", ...kind];
  expect(await failure(calls.auth.authenticate({ apiKey: "wrong" }))).toEqual(invalid);
  const { token } = await calls.auth.authenticate({ apiKey: "key" });
  for (const good of [token, "fixed"]) {
    for (const at of [0, 1]) {
      expect((await lookup(good, at))[0]).toBe(Code.InvalidArgument);
    }
  }
  expect(fixture.broker.calls("Authenticate")).toBe(2);
  // These versions treat the whole header as the token, including the "Bearer" prefix that later ones require.
  expect(await lookup(`Bearer ${token}`, 0)).toEqual([Code.Unauthenticated, "Invalid token"]);
});

test("rejects every API key if no API keys are configured", async () => {
  await using fixture = await startLegacyBroker({ generation: "0.5" });
  const invalid = [Code.InvalidArgument, "Invalid API key", ErrorType.UNKNOWN_ERROR];
  expect(await failure(fixture.calls.auth.authenticate({ apiKey: "key" }))).toEqual(invalid);
  await fixture.calls.discovery.topicPartitions({ topic: topicName });
});

test.each([
  ["0.4", undefined],
  ["0.5", undefined],
  ["0.7", undefined],
  ["0.15", "k"],
] as const)("Danube %s forwards only supported message fields", async (generation, key) => {
  await using fixture = await startLegacyBroker({ generation });
  const { producers, consumers } = fixture.calls;
  const producerId = await produce(fixture, generation);
  const subscription = { topicName, subscription: "s", consumerName: "c", subscriptionType: Type.Exclusive };
  const { consumerId } = await consumers.subscribe(subscription);
  const message = { payload: new TextEncoder().encode("hello"), producerName: "p", routingKey: "k" };
  for (let i = 0; i < 2; i++) {
    await producers.sendMessage({ msgId: { producerId, topicName }, ...message });
  }
  expect(fixture.broker.messages(topicName)).toMatchObject([
    { text: "hello", key },
    { text: "hello", key },
  ]);
  const offsets: (bigint | undefined)[] = [];
  for await (const { msgId, routingKey, requestId } of consumers.receiveMessages({ consumerId })) {
    expect(routingKey).toBe(key);
    await consumers.ack({ requestId, subscriptionName: "s", ...(msgId && { msgId }) });
    if (offsets.push(msgId?.topicOffset) === 2) {
      break;
    }
  }
  expect(offsets).toEqual([0n, 1n]);
});

test.each([
  ["0.4", undefined, undefined],
  ["0.5", undefined, undefined],
  ["0.6", 1n, 1],
] as const)(
  "Danube %s stores schema IDs and versions only if the schema registry is supported",
  async (generation, schemaId, schemaVersion) => {
    await using fixture = await startLegacyBroker({ generation });
    const { producers, registry } = fixture.calls;
    if (generation === "0.6") {
      expect(await registry.registerSchema({ subject: "s", schemaType: "string" })).toMatchObject({ schemaId: 1n });
    }
    const msgId = { producerId: await produce(fixture, generation), topicName };
    await producers.sendMessage({ msgId, schemaId: 1n, schemaVersion: 1 });
    expect(fixture.broker.messages(topicName)).toMatchObject([{ schemaId, schemaVersion }]);
  },
);

test("emulates older Danube versions in cluster mode, even with a single broker", async () => {
  await using fixture = await startLegacyBroker({ generation: "0.7" });
  const create = fixture.calls.create06({ producerName: "p", topicName });
  expect((await failure(create))[1]).toMatch(/metadata was created/);
  await using standalone = await startLegacyBroker({});
  await standalone.calls.create06({ producerName: "p", topicName });
});
