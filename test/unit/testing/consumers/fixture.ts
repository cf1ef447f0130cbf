// Fixtures for testing consumer-side broker behavior with plain gRPC calls. The embedded broker emulates the bugs of a
// real one. Set DANUBE_TEST_URL to a standalone broker to run the same tests against it:
//
//   DANUBE_TEST_URL=http://127.0.0.1:6650 npm test -- testing/consumers
import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
import { afterAll, beforeAll, expect, vi } from "vitest";
import { DispatchStrategy } from "../../../../gen/danube/danube_api_pb.ts";
import { startBroker } from "../../../../src/testing/start.ts";
import * as grpc from "../../../support/grpc-consumers.ts";
import { realBrokers } from "../../../support/real-brokers.ts";

export { failure, numbered, type Stream, type Subscriber } from "../../../support/grpc-consumers.ts";

export const realUrl: string | undefined = realBrokers?.urls[0];

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Waits until `read` returns `expected`. */
export function eventually<T>(read: () => T | Promise<T>, expected: T, timeout = 20_000): Promise<void> {
  return vi.waitFor(async () => expect(await read()).toEqual(expected), { timeout, interval: 5 });
}

let url = realUrl;

/** Starts the broker for a test file. */
export function useBroker(): void {
  if (realUrl) {
    return;
  }
  const starting = startBroker({ faults: "0.23" });
  beforeAll(async () => {
    url = (await starting).urls[0];
  });
  afterAll(async () => (await starting).close());
}

let topics = 0;

/** Returns a new topic name. */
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

export function connection(baseUrl: string = brokerUrl()): grpc.Connection {
  const sessionManager = new Http2SessionManager(baseUrl);
  const transport = createGrpcTransport({ baseUrl, sessionManager });
  return grpc.createConnection(transport, { cut: () => sessionManager.abort(), sleep });
}

const encoder = new TextEncoder();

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

interface PublisherOptions {
  over?: grpc.Connection;
  topic?: string;
  wallClock?: () => number;
}

/** Creates a topic and a producer on it. */
export async function publisher(
  dispatch: "reliable" | "non-reliable" = "reliable",
  { over = connection(), topic = newTopicName(), wallClock = Date.now }: PublisherOptions = {},
): Promise<Publisher> {
  const { producers } = over;
  const dispatchStrategy = dispatch === "reliable" ? DispatchStrategy.Reliable : DispatchStrategy.NonReliable;
  const { producerId } = await producers.createProducer({ producerName: "p", topicName: topic, dispatchStrategy });
  const sendOne: Publisher["sendOne"] = async (text, { key, timeoutMs = 20_000, attributes = {} } = {}) => {
    await producers.sendMessage(
      {
        msgId: { producerId, topicName: topic, brokerAddr: "here" },
        payload: encoder.encode(text),
        publishTime: BigInt(wallClock()),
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

/** Subscribes, by default over a new connection to the broker under test. */
export function subscriber(
  options: Omit<grpc.SubscriberOptions, "over"> & { over?: grpc.Connection },
): Promise<grpc.Subscriber> {
  return grpc.subscriber({ ...options, over: options.over ?? connection() });
}
