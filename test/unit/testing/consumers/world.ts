// Fixtures for testing consumer-side broker behavior with plain gRPC calls. The embedded broker emulates the bugs of a
// real one, with shorter timeouts. Set DANUBE_TEST_URL to a standalone broker to run the same tests against it; some
// then take minutes:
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

/** Speed-up factor of the embedded broker's redelivery timers. */
let speed = 1;

/** Scales a real broker's duration to the broker under test. */
export function brokerMs(ms: number): number {
  return ms / speed;
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Waits until `read` returns `wanted`. */
export function eventually<T>(read: () => T | Promise<T>, wanted: T, timeout = 20_000): Promise<void> {
  return vi.waitFor(async () => expect(await read()).toEqual(wanted), { timeout, interval: 5 });
}

let url = realUrl;

/** Starts the broker for a test file. `times` speeds up redeliveries. */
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

/** Returns a new topic name that is not a prefix of any other. */
export function newTopicName(): string {
  return `/default/consumers-${process.pid}-${Date.now()}-${++topics}-`;
}

/** URL of the broker under test. */
export function brokerUrl(): string {
  if (url === undefined) {
    throw new Error("no broker is running; call useBroker() in the test file");
  }
  return url;
}

/** A client connection and its service clients. */
export interface Connection {
  readonly producers: Client<typeof ProducerService>;
  readonly consumers: Client<typeof ConsumerService>;
  readonly health: Client<typeof HealthCheck>;
  /** Drops the connection abruptly, as a crashed process would. */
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
  /** Publishes the strings sequentially. */
  send(...texts: string[]): Promise<void>;
  /** Publishes one message with an optional key, timeout or attributes. */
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

/** Returns `n` consecutive integers as strings. */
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
  /** Opens a stream, optionally over another connection. */
  receive(over?: Connection): Stream;
  ack(...messages: StreamMessage[]): Promise<void>;
  nack(message: StreamMessage, delayMs?: number): Promise<void>;
  /** `"OK"` or `"CLOSE"`. */
  health(): Promise<string>;
}

export interface Stream {
  /** All messages received so far. */
  readonly messages: StreamMessage[];
  /** The payloads of `messages` as strings. */
  texts(): string[];
  /** Resolves with the first `n` messages. On timeout, rejects with an error that lists those received. */
  count(n: number, withinMs?: number): Promise<StreamMessage[]>;
  /** Resolves when the broker has accepted the call. */
  readonly accepted: Promise<void>;
  /** How the stream ended: `"end"`, or the status code and message. */
  readonly ended: Promise<string>;
  /** Cancels the stream. */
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
          throw new Error(`received ${messages.length} of ${n} messages within ${withinMs} ms: ${texts()}`);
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

/** Returns the status code and message of a failed call. */
export async function failure(call: Promise<unknown>): Promise<string> {
  return call.then(() => "no failure", described);
}
