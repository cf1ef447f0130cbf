// Each fake has exactly the required members, so a new required member fails the type check.
import { deepEqual, equal } from "node:assert/strict";
import type {
  CacheStore,
  Contents,
  Danube,
  DanubeStatus,
  DeadLetter,
  Handler,
  HandlerContext,
  Message,
  MessageId,
  PayloadDecoder,
  Producer,
  RegisteredSchema,
  Reply,
  Requester,
  Schema,
  Schemas,
  Stall,
  StandardSchema,
  SubscribedPartition,
  Subscription,
  SubscriptionStatus,
  Telemetry,
} from "@danube-messaging/client";
import type { Admin, TopicSummary } from "@danube-messaging/client/admin";
import type { Meter, OpenTelemetry, OpenTelemetryApi, Span, Tracer } from "@danube-messaging/client/otel";
import type { EmbeddedBroker, Reader, TestContext, TestMessage } from "@danube-messaging/client/testing";

const unused = (): never => {
  throw new Error("not used in this test");
};
const done = async (): Promise<void> => {};
const calls: unknown[] = [];
const topic = "/default/a";
const url = "http://broker.test:6650";
const bytes = new TextEncoder().encode("1");

// The client

const contents: Contents = { bytes, text: () => "1", json: () => JSON.parse("1") };
const deadLetter: DeadLetter = { topic, subscription: "s", attempts: 4, attributes: {} };
const message: Message = {
  ...contents,
  payload: bytes,
  attributes: {},
  topic,
  producer: "fake",
  publishedAt: new Date(0),
  id: "1",
  attempt: 1,
  reply: async (payload) => void calls.push(payload),
  ack() {},
  nack() {},
};
const context: HandlerContext = {
  signal: new AbortController().signal,
  checkpoint: async (value) => void calls.push(value),
};

const id: MessageId = { topic, producer: "fake", session: "0", sequence: 1n };
const producer: Producer<unknown> = {
  async send(payload, options) {
    calls.push([payload, options?.deduplicationId, options?.controlAttributes]);
    return id;
  },
  ready: done,
  writable: () => new WritableStream(),
  flush: done,
  close: done,
  topic,
  name: "fake",
  partitions: 0,
  dispatch: "reliable",
  [Symbol.asyncDispose]: done,
};

const partition: SubscribedPartition = {
  topic,
  state: "attached",
  url,
  unacknowledged: 0,
  oldestMs: undefined,
  error: undefined,
};
const subscriptionStatus: SubscriptionStatus = {
  topic,
  subscription: "s",
  name: "fake",
  type: "shared",
  ready: true,
  partitions: [partition],
  received: 1,
  handled: 1,
  deadLettered: 0,
  setAside: 0,
  dropped: 0,
  expired: 0,
  missed: 0,
  duplicates: 0,
};
const diagnosis = { backlog: 0, consumers: 1, open: 0, status: "ok", diagnosis: "", suggestions: [] };
const subscription: Subscription = {
  async *messages() {
    yield message;
  },
  async *batches() {
    yield [message];
  },
  readable: () => new ReadableStream<Message>(),
  async run(handler) {
    await handler({ ...message, deadLetter, checkpoint: contents }, context);
    return { handled: 1, failed: 0, reason: "limit" };
  },
  stop() {},
  flush: done,
  close: done,
  status: () => subscriptionStatus,
  explain: async () => ({ reasons: [], partitions: [{ ...partition, broker: diagnosis }] }),
  topic,
  subscription: "s",
  name: "fake",
  async *[Symbol.asyncIterator]() {
    yield message;
  },
  [Symbol.asyncDispose]: done,
};

const reply: Reply = { ...contents, payload: bytes, attributes: {} };
const requester: Requester = { request: async () => reply, close: done, [Symbol.asyncDispose]: done };

const version = { schemaId: 1n, version: 1, fingerprint: "f", createdAtMs: 0, createdBy: "fake", description: "" };
const registered: RegisteredSchema = {
  ...version,
  subject: "a",
  type: "json_schema",
  definition: "{}",
  compatibility: "backward",
  tags: [],
};
const schemas: Schemas = {
  register: async () => ({ schemaId: 1n, version: 1, isNewVersion: true, fingerprint: "f" }),
  check: async () => ({ compatible: true, errors: [] }),
  get: async () => registered,
  latest: async () => registered,
  versions: async () => [version],
  subjects: async () => [
    { subject: "a", schemaId: 1n, type: "json_schema", latestVersion: 1, compatibility: "backward", tags: [] },
  ],
  ofTopic: async () => ({ subject: "a", type: "json_schema", definition: "{}" }),
  topicConfig: async () => ({ subject: "a", schemaId: 1n, policy: "warn", payloadValidation: false }),
  configureTopic: done,
  validationPolicy: done,
  setCompatibility: done,
  delete: done,
};

const stall: Stall = { code: "SEND_STALLED", topic, message: "fake" };
const status: DanubeStatus = {
  state: "open",
  protocol: "0.6",
  connections: [{ url, answered: true, callsInFlight: 0 }],
  owners: [{ topic, url, brokerUrl: url }],
  producers: [{ topic, name: "fake", queuedMessages: 0, queuedBytes: 0, acknowledged: 0n, failed: 0n, recovering: [] }],
  subscriptions: [subscriptionStatus],
  counters: {
    lookups: 0,
    transports: 0,
    disconnected: 0,
    ownersFound: 0,
    ownersLost: 0,
    retries: 0,
    recoveries: 0,
    messagesAcknowledged: 0n,
    messagesFailed: 0n,
  },
  warnings: [{ type: "warning", code: "SEND_STALLED", message: "fake" }],
  events: [{ type: "connected", url }],
};
const danube: Danube = {
  createProducer: async <T>() => producer as Producer<T>,
  subscribe: async <T>() => subscription as unknown as Subscription<T>,
  createRequester: async <T, R>() => requester as unknown as Requester<T, R>,
  cancel: done,
  schemas,
  ready: done,
  health: () => ({ ready: true, live: true, reasons: [] }),
  status: () => ({ ...status, stalls: [stall] }),
  close: done,
  [Symbol.asyncDispose]: done,
};

// Interfaces that applications implement

export const store: CacheStore = { get: () => undefined, put() {} };
export const schema: Schema<string> = { subject: "a", encode: (text) => new TextEncoder().encode(text) };
export const decoder: PayloadDecoder<number> = { decode: ({ length }) => length };
export const standard: StandardSchema<number> = { "~standard": { validate: (value) => ({ value }) } };
export const telemetry: Telemetry = { instrument: (client) => client };

// The admin client

const summary: TopicSummary = { topic, broker: "1", dispatch: "reliable" };
const admin: Admin = {
  topics: {
    list: async () => [summary],
    describe: async () => ({ topic, dispatch: "reliable", partitions: [summary], subscriptions: ["s"] }),
    create: async () => true,
    delete: async () => true,
    unload: done,
    peek: async () => [
      {
        topic,
        offset: 0,
        bytes,
        text: () => "1",
        key: undefined,
        attributes: {},
        producer: "fake",
        publishedAt: new Date(0),
      },
    ],
    timeRange: async () => [{ topic, first: { offset: 0, publishedAt: new Date(0) }, last: undefined }],
  },
  subscriptions: {
    list: async () => ["s"],
    exists: async () => true,
    unsubscribe: async () => true,
    failurePolicy: async () => ({
      ackTimeoutMs: 30_000,
      maxRedeliveryCount: 5,
      backoffStrategy: "fixed",
      baseRedeliveryDelayMs: 1_000,
      maxRedeliveryDelayMs: 1_000,
      poisonPolicy: "block",
      deadLetterTopic: undefined,
    }),
    setFailurePolicy: done,
    explain: async () => [{ ...diagnosis, topic }],
    seek: async () => [{ topic, offset: 0 }],
    replayDeadLetters: async () => [{ topic, replayed: 1, next: 1 }],
  },
  namespaces: {
    list: async () => ["default"],
    create: async () => true,
    delete: async () => true,
    policies: async () => ({
      maxProducersPerTopic: 0,
      maxSubscriptionsPerTopic: 0,
      maxConsumersPerTopic: 0,
      maxConsumersPerSubscription: 0,
      maxPublishRate: 0,
      maxSubscriptionDispatchRate: 0,
      maxMessageSize: 0,
    }),
  },
  brokers: {
    list: async () => [{ id: "1", url, adminUrl: url, metricsAddress: "", leader: true, status: "active" }],
    unload: async () => ({ topics: 0, failed: [] }),
    activate: done,
  },
  roles: {
    list: async () => [{ name: "publisher", permissions: ["Produce"], system: false }],
    put: done,
    delete: async () => true,
  },
  bindings: {
    list: async () => [{ id: "web", principal: "web", roles: ["publisher"] }],
    put: done,
    delete: async () => true,
  },
  tokens: { create: async () => "fake" },
  close: done,
  [Symbol.asyncDispose]: done,
};

// The testing entry point

const stored = {
  payload: bytes,
  text: "1",
  key: undefined,
  attributes: {},
  producer: "fake",
  publishTime: 0n,
  schemaId: undefined,
  schemaVersion: undefined,
};
const broker: EmbeddedBroker = {
  urls: [url],
  adminUrl: url,
  webUrl: undefined,
  messages: () => [{ ...stored, topic, broker: 0, requestId: 1n }],
  topics: () => [
    {
      topic,
      dispatch: "reliable",
      owner: 0,
      servedBy: [0],
      producers: [{ name: "fake", access: "shared", broker: 0 }],
    },
  ],
  calls: () => 0,
  fault: () => () => {},
  createTopic: done,
  publish: done,
  acknowledged: done,
  moveTopic: done,
  unloadTopic: done,
  kill: done,
  restart: done,
  close: done,
  [Symbol.asyncDispose]: done,
};
export const reader: Reader = { take: async () => [{ ...stored, offset: 0n }], close() {} };
export const testMessage: TestMessage = { ...message, outcome: undefined, nackOptions: undefined, replies: [] };
export const testContext: TestContext = { ...context, checkpoints: [] };

// OpenTelemetry

const span: Span = { end() {}, setAttributes() {}, setStatus() {} };
const tracer: Tracer = { startSpan: () => span };
const meter: Meter = {
  createCounter: () => ({ add() {} }),
  createHistogram: () => ({ record() {} }),
  createObservableCounter: () => ({ addCallback() {} }),
  createObservableUpDownCounter: () => ({ addCallback() {} }),
  addBatchObservableCallback() {},
};
export const api: OpenTelemetryApi<object> = {
  ROOT_CONTEXT: {},
  context: { active: () => ({}), with: (_, inside) => inside() },
  propagation: { inject() {}, extract: (parent) => parent },
  metrics: { getMeter: () => meter },
  trace: {
    getTracer: () => tracer,
    setSpan: (parent) => parent,
    getSpanContext: () => ({ traceId: "1", spanId: "1", traceFlags: 0 }),
  },
};
export const tracing: OpenTelemetry<object> = { instrument: (client) => client, contextOf: unused };

// An application that runs against the fakes

const handler: Handler<Uint8Array> = async ({ id, attributes, reply }, { checkpoint }) => {
  const { send } = await danube.createProducer({ topic: "/default/b" });
  await send("event", { attributes, deduplicationId: id, controlAttributes: "drop" });
  await checkpoint("sent");
  const { request } = await danube.createRequester({ topic: "/default/c" });
  await reply((await request("price")).json());
};
await (await danube.subscribe({ topic, subscription: "s", admin })).run(handler, { handlerTimeoutMs: 1_000 });
deepEqual(calls, [["event", "1", "drop"], "sent", 1]);
equal(danube.status().stalls?.[0]?.code, "SEND_STALLED");
equal((await admin.subscriptions.replayDeadLetters(topic, "s"))[0]?.replayed, broker.messages(topic).length);
