import { type Delivery, offsetOf } from "../../../src/consumer/delivery.ts";
import { Dispatcher } from "../../../src/consumer/dispatch/dispatcher.ts";
import { createTaskServices } from "../../../src/consumer/jobs/services.ts";
import { DispatchDetector } from "../../../src/consumer/partition/dispatch-detector.ts";
import { Ledger } from "../../../src/consumer/partition/ledger.ts";
import type { DanubeError } from "../../../src/errors.ts";
import { createEventLog, type DanubeEvent } from "../../../src/events.ts";
import type { DeliveredMessage } from "../../../src/wire/delivered-message.ts";

/** A message as a broker delivers it. */
export function delivered(offset: number, overrides: Partial<DeliveredMessage> = {}): DeliveredMessage {
  return {
    requestId: BigInt(offset),
    msgId: { producerId: 7n, topicName: "/default/t", brokerAddr: "http://a:1", topicOffset: BigInt(offset) },
    payload: new TextEncoder().encode(`m${offset}`),
    publishTime: 1_000 + offset,
    producerName: "p",
    subscriptionName: "",
    attributes: {},
    schemaId: undefined,
    schemaVersion: undefined,
    routingKey: undefined,
    deliveryCount: 1,
    ...overrides,
  };
}

export interface FakePartition {
  source: Ledger;
  /** Offsets of the handled messages, in handling order. */
  handled: number[];
  forgotten: number[];
  /** Simulates the arrival of a message. */
  deliver(offset: number, overrides?: Partial<DeliveredMessage>): Delivery;
}

export function fakePartition(partition?: number): FakePartition {
  const handled: number[] = [];
  const forgotten: number[] = [];
  let latest: Delivery | undefined;
  const detector = new DispatchDetector();
  const source = new Ledger(
    { subscription: "billing", topic: "/default/t", partition },
    {
      onDelivery(delivery) {
        latest = delivery;
      },
      onSettled: ({ isHandled, message }) => (isHandled ? handled : forgotten).push(offsetOf(message)),
    },
    detector,
  );
  return {
    source,
    handled,
    forgotten,
    deliver(offset, overrides) {
      const message = delivered(offset, overrides);
      detector.observe(message);
      source.receive(message, 0);
      return latest as Delivery;
    },
  };
}

export interface DispatcherFixture {
  dispatcher: Dispatcher<string>;
  partition: FakePartition;
  events: DanubeEvent[];
  /** Simulates the arrival of messages with these offsets. */
  deliver(...offsets: number[]): void;
  /** Removes the queued messages and returns their offsets. */
  rest(): number[];
  fail(error: DanubeError): void;
}

/** Creates a dispatcher that decodes payloads as text. */
export function createDispatcherFixture({ isManual = false }: { isManual?: boolean } = {}): DispatcherFixture {
  const partition = fakePartition();
  const events: DanubeEvent[] = [];
  const dispatcher = new Dispatcher<string>({
    tasks: createTaskServices({ options: { sendTimeoutMs: 60_000 } } as never, () => ({}) as never),
    events: createEventLog((event) => events.push(event)),
    options: { topic: "/default/t", subscription: "billing", type: "shared", ack: isManual ? "manual" : "auto" },
    deadLetters: {
      isExplicit: false,
      hasDestination: () => false,
      findDestination: async () => false,
      isInDoubt: () => false,
      forgetRejections() {},
      publish: () => Promise.reject(new Error("no destination")),
      close: async () => {},
    },
    clusterName: "test",
  });
  dispatcher.setDecoder((_id, _message, bytes) => new TextDecoder().decode(bytes));
  return {
    dispatcher,
    partition,
    events,
    deliver: (...offsets) => offsets.forEach((offset) => void dispatcher.receive(partition.deliver(offset))),
    rest: () =>
      Array.from({ length: dispatcher.snapshot().queued }, () => dispatcher.shift()).flatMap((delivery) =>
        delivery ? offsetOf(delivery.message) : [],
      ),
    fail: (error) => dispatcher.fail(error),
  };
}
