// What consumers may expect of a broker, in plain gRPC calls. The embedded broker runs with the faults of a real one, and
// its times shortened; with DANUBE_TEST_URL, which names a standalone broker, the same tests ask a real one, and some take minutes:
//
//   DANUBE_TEST_URL=http://127.0.0.1:6650 npm run unit -- testing/consumers
import { type Client, Code, ConnectError, createClient } from "@connectrpc/connect";
import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
import { afterAll, beforeAll, expect, vi } from "vitest";
import {
  HealthCheckRequest_ClientType as ClientType,
  ConsumerService,
  DispatchStrategy,
  HealthCheck,
  ProducerService,
  HealthCheckResponse_ClientStatus as Status,
  type StreamMessage,
  ConsumerRequest_SubscriptionType as Type,
} from "../../../../gen/danube/danube_api_pb.ts";
import { startBroker } from "../../../../src/testing/start.ts";
import type { BrokerOptions } from "../../../../src/testing/types.ts";
import { realBrokers } from "../../../real-brokers.ts";

export const realUrl: string | undefined = realBrokers?.urls[0];

/** So many times faster is the embedded broker's clock for redeliveries. */
let speed = 1;

/** Milliseconds of a real broker's clock, on that of the broker under test. */
export function brokerMs(ms: number): number {
  return ms / speed;
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Waits until `read` gives what is wanted. */
export function eventually<T>(read: () => T | Promise<T>, wanted: T, timeout = 20_000): Promise<void> {
  return vi.waitFor(async () => expect(await read()).toEqual(wanted), { timeout, interval: 5 });
}

let url = realUrl;

/** Starts the broker for the tests of a file. Those that wait for redeliveries want a faster clock. */
export function useBroker({ times = 1, ...options }: BrokerOptions & { times?: number } = {}): void {
  if (realUrl) {
    return;
  }
  speed = times;
  const starting = startBroker({ faults: "0.15.1", ...options, redeliveryMs: brokerMs(30_000) });
  beforeAll(async () => {
    url = (await starting).urls[0];
  });
  afterAll(async () => (await starting).close());
}

let topics = 0;

/** The name of a new topic, which no other topic's name begins with. */
export function newTopicName(): string {
  return `/default/consumers-${process.pid}-${Date.now()}-${++topics}-`;
}

/** Where the broker under test is. */
export function brokerUrl(): string {
  if (url === undefined) {
    throw new Error("there is no broker yet: useBroker() starts one for the tests of a file");
  }
  return url;
}

/** A client's connection and the calls over it. */
export interface Connection {
  readonly producers: Client<typeof ProducerService>;
  readonly consumers: Client<typeof ConsumerService>;
  readonly health: Client<typeof HealthCheck>;
  /** Ends it as a process that dies does. */
  cut(): void;
}

export function connection(baseUrl: string = brokerUrl()): Connection {
  const sessionManager = new Http2SessionManager(baseUrl);
  const transport = createGrpcTransport({ baseUrl, sessionManager });
  return {
    producers: createClient(ProducerService, transport),
    consumers: createClient(ConsumerService, transport),
    health: createClient(HealthCheck, transport),
    cut: () => sessionManager.abort(),
  };
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export interface Publisher {
  readonly topic: string;
  readonly producerId: bigint;
  /** Publishes texts one after the other. */
  send(...texts: string[]): Promise<void>;
  /** Publishes one with a key, or with a time limit. */
  sendOne(
    text: string,
    options?: { key?: string; timeoutMs?: number; attributes?: Record<string, string> },
  ): Promise<void>;
}

/** Creates a topic and a producer on it. */
export async function publisher(dispatch: "reliable" | "non-reliable" = "reliable"): Promise<Publisher> {
  const { producers } = connection();
  const topic = newTopicName();
  const dispatchStrategy = dispatch === "reliable" ? DispatchStrategy.Reliable : DispatchStrategy.NonReliable;
  const { producerId } = await producers.createProducer({ producerName: "p", topicName: topic, dispatchStrategy });
  const sendOne: Publisher["sendOne"] = async (text, { key, timeoutMs = 20_000, attributes = {} } = {}) => {
    await producers.sendMessage(
      {
        msgId: { producerId, topicName: topic, brokerAddr: "here" },
        payload: encoder.encode(text),
        publishTime: BigInt(Date.now()),
        producerName: "p",
        attributes,
        ...(key !== undefined && { routingKey: key }),
      },
      { timeoutMs },
    );
  };
  return {
    topic,
    producerId,
    sendOne,
    async send(...texts) {
      for (const text of texts) {
        await sendOne(text);
      }
    },
  };
}

/** `n` texts. */
export function numbered(n: number, from = 0): string[] {
  return Array.from({ length: n }, (_, i) => String(from + i));
}

export interface Subscribing {
  topic: string;
  subscription?: string;
  name?: string;
  type?: Type;
  keyFilters?: string[];
  over?: Connection;
}

/** A consumer that has subscribed. */
export interface Subscriber {
  readonly id: bigint;
  /** Opens a stream, from another connection if need be. */
  receive(over?: Connection): Stream;
  ack(...messages: StreamMessage[]): Promise<void>;
  nack(message: StreamMessage, delayMs?: number): Promise<void>;
  /** `"OK"` or `"CLOSE"`. */
  health(): Promise<string>;
}

export interface Stream {
  /** Everything that came. */
  readonly messages: StreamMessage[];
  /** The texts of it. */
  texts(): string[];
  /** Resolves when so many messages have come in all, or rejects with what has come instead. */
  count(n: number, withinMs?: number): Promise<StreamMessage[]>;
  /** Resolves when the broker has accepted the call. */
  readonly accepted: Promise<void>;
  /** How it ended: `"end"`, or the status and the text. */
  readonly ended: Promise<string>;
  /** Ends it. */
  leave(): void;
}

export async function subscriber(options: Subscribing): Promise<Subscriber> {
  const {
    topic,
    subscription = "s",
    name = "c",
    type = Type.Exclusive,
    keyFilters = [],
    over = connection(),
  } = options;
  const { consumerId: id } = await over.consumers.subscribe(
    { topicName: topic, subscription, consumerName: name, subscriptionType: type, keyFilters },
    { timeoutMs: 20_000 },
  );
  const named = ({ msgId }: StreamMessage) => ({ subscriptionName: subscription, ...(msgId && { msgId }) });
  return {
    id,
    receive: (other = over) => receive(other, id),
    async ack(...messages) {
      for (const message of messages) {
        await over.consumers.ack(named(message), { timeoutMs: 20_000 });
      }
    },
    async nack(message, delayMs) {
      const delay = delayMs === undefined ? {} : { delayMs: BigInt(delayMs) };
      await over.consumers.nack({ ...named(message), ...delay }, { timeoutMs: 20_000 });
    },
    async health() {
      const { status } = await over.health.healthCheck({ client: ClientType.Consumer, id });
      return status === Status.OK ? "OK" : "CLOSE";
    },
  };
}

function receive({ consumers }: Connection, consumerId: bigint): Stream {
  const messages: StreamMessage[] = [];
  const leaving = new AbortController();
  let arrived = () => {};
  let accept = () => {};
  const accepted = new Promise<void>((resolve) => (accept = resolve));

  async function read(): Promise<string> {
    try {
      const call = { signal: leaving.signal, onHeader: accept };
      for await (const message of consumers.receiveMessages({ consumerId }, call)) {
        messages.push(message);
        arrived();
      }
      return "end";
    } catch (reason) {
      return described(reason);
    }
  }

  const texts = () => messages.map(({ payload }) => decoder.decode(payload));
  return {
    messages,
    texts,
    async count(n, withinMs = 20_000) {
      const late = sleep(withinMs).then(() => "late");
      while (messages.length < n) {
        if ((await Promise.race([new Promise<void>((resolve) => (arrived = resolve)), late])) === "late") {
          throw new Error(`${messages.length} of ${n} messages came within ${withinMs} ms: ${texts()}`);
        }
      }
      return messages.slice(0, n);
    },
    accepted,
    ended: read(),
    leave: () => leaving.abort(),
  };
}

function described(reason: unknown): string {
  const { code, rawMessage } = ConnectError.from(reason);
  return `${Code[code]}: ${rawMessage}`;
}

/** The status and the text that a call fails with. */
export async function failure(call: Promise<unknown>): Promise<string> {
  return call.then(() => "no failure", described);
}
