import { deepEqual } from "node:assert/strict";
import type {
  Danube,
  Handler,
  HandlerContext,
  Message,
  Requester,
  Schemas,
  Subscription,
  SubscriptionStatus,
} from "@danube-messaging/client";

const unused = (): never => {
  throw new Error("not used in this test");
};
const calls: unknown[] = [];
const bytes = new TextEncoder().encode("1");
const contents = { bytes, text: () => "1", json: () => JSON.parse("1") };

const message: Message = {
  ...contents,
  payload: bytes,
  attributes: {},
  topic: "/default/a",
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

const status: SubscriptionStatus = {
  topic: "/default/a",
  subscription: "s",
  name: "fake",
  type: "shared",
  ready: true,
  partitions: [
    {
      topic: "/default/a",
      state: "attached",
      url: undefined,
      unacknowledged: 0,
      oldestMs: undefined,
      error: undefined,
    },
  ],
  received: 1,
  handled: 1,
  deadLettered: 0,
  setAside: 0,
  dropped: 0,
  expired: 0,
  missed: 0,
  duplicates: 0,
};
const subscription: Subscription = {
  messages: unused,
  batches: unused,
  readable: unused,
  async run(handler) {
    await handler(message, context);
    return { handled: 1, failed: 0, reason: "limit" };
  },
  stop() {},
  flush: async () => {},
  close: async () => {},
  status: () => status,
  explain: async () => ({ reasons: [], partitions: [] }),
  topic: "/default/a",
  subscription: "s",
  name: "fake",
  [Symbol.asyncIterator]: unused,
  [Symbol.asyncDispose]: async () => {},
};
const requester: Requester = {
  request: async () => ({ ...contents, payload: bytes, attributes: {} }),
  close: async () => {},
  [Symbol.asyncDispose]: async () => {},
};
const danube: Danube = {
  createProducer: unused,
  subscribe: async <T>() => subscription as unknown as Subscription<T>,
  createRequester: async <T, R>() => requester as unknown as Requester<T, R>,
  cancel: async () => {},
  schemas: {} as Schemas,
  ready: async () => {},
  health: () => ({ ready: true, live: true, reasons: [] }),
  status: () => ({
    state: "open",
    protocol: "0.6",
    connections: [],
    owners: [],
    producers: [
      {
        topic: "/default/a",
        name: "fake",
        queuedMessages: 0,
        queuedBytes: 0,
        acknowledged: 0n,
        failed: 0n,
        recovering: [],
      },
    ],
    subscriptions: [status],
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
    warnings: [],
    events: [],
  }),
  close: async () => {},
  [Symbol.asyncDispose]: async () => {},
};

const handler: Handler<Uint8Array> = async ({ reply }, { checkpoint }) => {
  const { request } = await danube.createRequester({ topic: "/default/b" });
  await checkpoint("asked");
  await reply((await request("question")).json());
};
await (await danube.subscribe({ topic: "/default/a", subscription: "s" })).run(handler);
deepEqual(calls, ["asked", 1]);
