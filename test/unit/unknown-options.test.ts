import { readdirSync, readFileSync } from "node:fs";
import "reflect-metadata";
import { EmptySchema } from "@bufbuild/protobuf/wkt";
import * as otelApi from "@opentelemetry/api";
import { lastValueFrom } from "rxjs";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { fullBuild } from "../../src/client/builds/full.ts";
import { connectShared } from "../../src/client/workers/shared-client.ts";
import { connectAdmin } from "../../src/entries/admin.ts";
import { avro } from "../../src/entries/avro.ts";
import * as edge from "../../src/entries/edge.ts";
import * as edgeFull from "../../src/entries/edge-full.ts";
import * as main from "../../src/entries/main.ts";
import { openTelemetry } from "../../src/entries/otel.ts";
import { protobuf } from "../../src/entries/protobuf.ts";
import { createTestContext, createTestMessage, openReader, startBroker } from "../../src/entries/testing.ts";
import * as web from "../../src/entries/web.ts";
import * as webFull from "../../src/entries/web-full.ts";
import { nodeTransports } from "../../src/transport/tables/node.ts";
import { createFixture } from "../support/fixture.ts";

vi.mock("cloudflare:sockets", () => ({ connect: undefined }));

// The NestJS package is type-checked separately, against the built client.
const nestjs = "../../packages/nestjs/src/index.ts";
const { DanubeClient, DanubeRecord, DanubeServer } = await import(nestjs);

const topic = "/default/orders";
const billing = { topic, subscription: "billing" };

/** Adds an unknown key to valid options. */
const bad = (options: object = {}) => ({ ...options, misspelled: true }) as never;

const clients = {
  plain: (brokers: readonly string[]) => main.connect({ brokers, onEvent() {} }),
  traced: (brokers: readonly string[]) => main.connect({ brokers, onEvent() {}, telemetry: openTelemetry(otelApi) }),
  worker: (brokers: readonly string[]) =>
    connectShared({ brokers, onEvent() {} }, fullBuild(nodeTransports), () => () => true),
};

async function setUp(kind: keyof typeof clients) {
  const { broker, admin } = await createFixture();
  const brokers = broker.urls;
  const danube = clients[kind](brokers);
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  await broker.createTopic(topic);
  const subscription = () => danube.subscribe({ ...billing, ack: "manual" });
  return {
    broker,
    brokers,
    admin,
    danube,
    subscription,
    producer: () => danube.createProducer({ topic }),
    async message() {
      const messages = (await subscription()).messages();
      await broker.publish(topic, "order");
      return (await messages.next()).value as main.Message;
    },
    nestClient(options: object = {}) {
      const client = new DanubeClient({ brokers, onEvent() {}, ...options });
      // A failed event is also logged.
      const log = vi.spyOn(console, "error").mockImplementation(() => {});
      onTestFinished(() => client.close().finally(() => log.mockRestore()));
      return client;
    },
    nestListen(options: object, handlerOptions: object = {}) {
      const server = new DanubeServer({ brokers, subscription: "billing", ...options });
      server.addHandler("orders", async () => {}, true, { danube: handlerOptions });
      return new Promise((resolve, reject) =>
        server.listen((error: unknown) => (error ? reject(error) : resolve(server.close()))),
      );
    },
  };
}

type Fixture = Awaited<ReturnType<typeof setUp>>;
/** `type` is the name in the reports in api/. An inline type is named after its interface and member. */
type Row = [type: string, call: (fixture: Fixture) => unknown];

/** Calls on a client. They are tested with each kind of client. */
const clientRows: Row[] = [
  ["CloseOptions", ({ danube }) => danube.close(bad())],
  ["HealthOptions", ({ danube }) => danube.health(bad())],
  ["CancelOptions", ({ danube }) => danube.cancel(bad({ topics: [topic], task: "t" }))],
  ["ProducerOptions", ({ danube }) => danube.createProducer(bad({ topic }))],
  ["ProducerOptions.create", ({ danube }) => danube.createProducer({ topic, create: bad({ intent: "realtime" }) })],
  ["ProducerSubscription", ({ danube }) => danube.createProducer({ topic, subscriptions: [bad({ name: "s" })] })],
  ["ReliableDispatch", ({ danube }) => danube.createProducer({ topic, dispatch: bad(main.reliable()) })],
  ["SendOptions", async ({ producer }) => (await producer()).send("order", bad())],
  ["WritableOptions", async ({ producer }) => (await producer()).writable(bad())],
  ["CloseOptions", async ({ producer }) => (await producer()).close(bad())],
  ["ProducerOptions", ({ danube }) => main.lazyProducer(danube, bad({ topic }))],
  ["SendOptions", ({ danube }) => main.lazyProducer(danube, { topic }).send("order", bad())],
  ["CloseOptions", ({ danube }) => main.lazyProducer(danube, { topic }).close(bad())],
  ["SubscribeOptions", ({ danube }) => danube.subscribe(bad(billing))],
  ["SubscribeOptions.create", ({ danube }) => danube.subscribe({ ...billing, create: bad() })],
  ["PartitionShare", ({ danube }) => danube.subscribe({ ...billing, partitions: bad({ share: 0, of: 2 }) })],
  ["ReadOptions", async ({ subscription }) => (await subscription()).messages(bad())],
  ["ReadOptions", async ({ subscription }) => (await subscription()).readable(bad())],
  ["BatchOptions", async ({ subscription }) => (await subscription()).batches(bad())],
  ["RunOptions", async ({ subscription }) => (await subscription()).run(() => {}, bad())],
  ["StopSubscriptionOptions", async ({ subscription }) => (await subscription()).stop(bad())],
  ["CloseSubscriptionOptions", async ({ subscription }) => (await subscription()).close(bad())],
  ["NackOptions", async ({ message }) => (await message()).nack(bad())],
  ["ReplyOptions", async ({ message }) => (await message()).reply("done", bad())],
  ["RequesterOptions", ({ danube }) => danube.createRequester(bad({ topic }))],
  ["RequestOptions", async ({ danube }) => (await danube.createRequester({ topic })).request("order", bad())],
  ["RegisterOptions", ({ danube }) => danube.schemas.register("s", bad({ type: "string" }))],
  ["RegisterSchemaOptions", ({ danube }) => main.registerSchema(danube, main.text("s"), bad())],
  ["ReplayDeadLettersOptions", ({ danube }) => main.replayDeadLetters(danube, topic, bad())],
  ["CheckOptions", ({ danube }) => danube.schemas.check("s", bad({ type: "string" }))],
  ["TopicSchemaOptions", ({ danube }) => danube.schemas.configureTopic(topic, bad({ subject: "s", policy: "none" }))],
  ["ValidationOptions", ({ danube }) => danube.schemas.validationPolicy(topic, bad({ policy: "none" }))],
];

const binding = { id: "b", principal: "p", roles: ["r"] };
const otherRows: Row[] = [
  ...[main, edge, edgeFull, web, webFull].flatMap(({ connect }): Row[] => [
    ["ConnectOptions", ({ brokers }) => connect(bad({ brokers }))],
    ["BackoffOptions", ({ brokers }) => connect({ brokers, backoff: bad() })],
    ["TlsOptions", ({ brokers }) => connect({ brokers, tls: bad() })],
  ]),
  ["TopicOptions", () => main.defineTopic(bad({ topic }))],
  ["TopicSubscription", () => main.defineTopic({ topic, subscriptions: [bad({ name: "s" })] })],
  ["ReliableOptions", () => main.reliable(bad())],

  ...[main.bytes, main.text, main.int64, main.double].map((create): Row => ["SchemaOptions", () => create("s", bad())]),
  ["SchemaVersion", () => main.text("s", { version: bad({ min: 1 }) })],
  ["JsonOptions", () => main.json("s", bad())],
  ["AvroOptions", () => avro("s", bad({ schema: '"string"', encoding: "datum" }))],
  ["ProtobufOptions", () => protobuf("s", EmptySchema, bad())],

  ["AdminOptions", ({ broker }) => connectAdmin(bad({ url: broker.adminUrl }))],
  ["TlsOptions", ({ broker }) => connectAdmin({ url: broker.adminUrl, tls: bad() })],
  ["CreateTopicOptions", ({ admin }) => admin.topics.create(topic, bad({ dispatch: "reliable" }))],
  ["IntentTopicOptions", ({ admin }) => admin.topics.create(topic, bad({ intent: "realtime" }))],
  ["AdminTopics.list", ({ admin }) => admin.topics.list(bad({ namespace: "default" }))],
  ["AdminTopics.peek", ({ admin }) => admin.topics.peek(topic, bad())],
  ["FailurePolicy", ({ admin }) => admin.subscriptions.setFailurePolicy(topic, "s", bad())],
  ["ReplayOptions", ({ admin }) => admin.subscriptions.replayDeadLetters(topic, "s", bad())],
  ["UnloadBrokerOptions", ({ admin }) => admin.brokers.unload("1", bad())],
  ["CreateTokenOptions", ({ admin }) => admin.tokens.create(bad({ subject: "s", secretKey: "k" }))],
  ["Role", ({ admin }) => admin.roles.put(bad({ name: "r", permissions: ["Lookup"] }))],
  ["Binding", ({ admin }) => admin.bindings.put(bad(binding))],
  ["Binding", ({ admin }) => admin.bindings.delete(bad(binding))],

  ["BrokerOptions", () => startBroker(bad())],
  ["BrokerOptions.tls", () => startBroker({ tls: bad({ cert: "", key: "" }) })],
  ["WebOptions", () => startBroker({ web: bad() })],
  ["NewTopicOptions", ({ broker }) => broker.createTopic("/default/new", bad())],
  ["PublishOptions", ({ broker }) => broker.publish(topic, "order", bad())],
  ["Fault", ({ broker }) => broker.fault(bad({ rpc: "Ack" }))],
  ["ConnectOptions", ({ brokers }) => openReader(bad({ brokers }), topic)],
  ["Reading", ({ brokers }) => openReader({ brokers }, topic, bad())],
  ["Message", () => createTestMessage(bad())],
  ["HandlerContext", () => createTestContext(bad())],
  ["NackOptions", () => createTestMessage().nack(bad())],
  ["ReplyOptions", () => createTestMessage().reply("done", bad())],

  ["DanubeClientOptions", ({ nestClient }) => nestClient(bad())],
  [
    "DanubeClientOptions.producer",
    ({ nestClient }) => lastValueFrom(nestClient({ producer: bad() }).emit("orders", 1)),
  ],
  [
    "DanubeClientOptions.requester",
    ({ nestClient }) => lastValueFrom(nestClient({ requester: bad() }).send("orders", 1)),
  ],
  ["DanubeRecord", ({ nestClient }) => lastValueFrom(nestClient().emit("orders", new DanubeRecord(1, bad())))],
  ["DanubeRecord", ({ nestClient }) => lastValueFrom(nestClient().send("orders", new DanubeRecord(1, bad())))],
  ["DanubeServerOptions", ({ nestListen }) => nestListen(bad())],
  ["DanubeServerOptions.consumer", ({ nestListen }) => nestListen({ consumer: bad() })],
  ["DanubeHandlerOptions", ({ nestListen }) => nestListen({}, bad())],
];

/** The object types that the API accepts, or that are named like options, but that need no row. */
const exempt = {
  "options of errors, for which a catch block may pass another error": ["DanubeErrorOptions", "CallFailureOptions"],
  "base types of options that have a row": ["DefinitionOptions", "TelemetryOptions"],
  "implementations, which may have additional members": [
    ...[
      "Admin",
      "CacheStore",
      "OpenTelemetryApi",
      "PayloadDecoder",
      "ProducerCache",
      "Schema",
      "StandardSchema",
      "Telemetry",
    ],
  ],
  "data, such as a received message or the response of a token service": ["SendOptions.parent", "ExpiringToken"],
  "results of defineTopic(), which createProducer() and subscribe() check": ["TopicDefinition", "TopicConsumerOptions"],
  "values that the client passes to the application's code": [
    ...["AcknowledgedMessage", "Danube", "RoutedMessage", "SentMessage", "TransportOptions"],
    ...["InstrumentOptions", "Producer", "SpanOptions", "TopicGrowth"],
  ],
};

async function expectRejection(call: Row[1], fixture: Fixture, key = "misspelled"): Promise<void> {
  const result = (async () => call(fixture))();
  await expect(result).rejects.toThrow(TypeError);
  await expect(result).rejects.toThrow(`unknown property "${key}"`);
}

describe.each(["plain", "traced", "worker"] as const)("a %s client", (kind) => {
  test.each(clientRows)("rejects an unknown key in %s (row %#)", async (_, call) =>
    expectRejection(call, await setUp(kind)),
  );
});

test.each(otherRows)("rejects an unknown key in %s (row %#)", async (_, call) =>
  expectRejection(call, await setUp("plain")),
);

test.each<Row>([
  ["producer", ({ nestClient }) => nestClient({ producer: { topic } })],
  ["requester", ({ nestClient }) => nestClient({ requester: { topic } })],
  ["consumer", ({ nestListen }) => nestListen({ consumer: { topic } })],
  ["handler", ({ nestListen }) => nestListen({}, { topic })],
])("rejects a topic in the NestJS %s options", async (_, call) => expectRejection(call, await setUp("plain"), "topic"));

test("accepts the arguments that the platform passes, and copies of messages", async () => {
  const { subscription, producer, message } = await setUp("plain");
  const received = await message();
  expect(createTestMessage({ ...createTestMessage({ ...received }) }).text()).toBe("order");
  createTestContext({ ...createTestContext() });
  const { send, writable } = await producer();
  await send("child", { parent: received });
  await new Blob(["order"]).stream().pipeTo(writable(), { preventAbort: true });
  const { stop } = await subscription();
  for (const argument of [new Event("abort"), "SIGTERM"]) {
    stop(argument as never);
  }
});

test("has a row for every object type that the public API accepts", () => {
  const covered = new Set([...[...clientRows, ...otherRows].map(([type]) => type), ...Object.values(exempt).flat()]);
  const accepted = readdirSync("api").flatMap((file) => acceptedTypes(readFileSync(`api/${file}`, "utf8")));
  expect(accepted).toEqual(expect.arrayContaining(["SendOptions", "Reading", "BrokerOptions.tls", "AdminTopics.peek"]));
  expect([...new Set(accepted)].filter((type) => !covered.has(type))).toEqual([]);
});

/** Finds the interfaces and inline types of a report that are parameters, are named like options, or are nested in options. */
function acceptedTypes(report: string): string[] {
  const interfaces = new Set([...report.matchAll(/^(?:export )?interface (\w+)/gm)].map(([, name]) => name));
  const found: string[] = [];
  let owner = "";
  for (const line of report.split("\n").filter((line) => !/^\s*(\/\/|\/?\*)/.test(line))) {
    owner = /^(?:export )?(?:interface|class|type|function) (\w+)/.exec(line)?.[1] ?? owner;
    const member = /^ {4}(?:readonly )?(\w+)/.exec(line)?.[1];
    // The OpenTelemetry report describes the API that the client calls.
    if (/^(Meter|ObservableInstrument|OpenTelemetryApi|Span|SpanOptions|Tracer)$/.test(owner)) {
      continue;
    }
    const isOptions = owner.endsWith("Options");
    const input = isOptions ? line : (/\((\w+\??: .*?)(?:\)(?::| =>|;)|$)/.exec(line)?.[1] ?? "");
    found.push(...(input.match(/\w+\b(?!\[")/g) ?? []).filter((name) => interfaces.has(name)));
    if (member && /[:|] \{$/.test(input)) {
      found.push(`${owner}.${member}`);
    }
  }
  return found;
}
