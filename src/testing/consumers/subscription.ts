import type { ConsumerRequest_SubscriptionType as SubscriptionType } from "../../../gen/danube/danube_api_pb.ts";
import type { Timers } from "../timers.ts";
import type { BrokerFault } from "../types.ts";
import type { Consumer } from "./consumer.ts";
import type { Redelivery } from "./redelivery.ts";
import type { Stored } from "./stored.ts";

/** How a broker dispatches messages. */
export interface Dispatch {
  readonly timers: Timers;
  /** Messages have deadlines, and belong to tasks that can be cancelled. */
  readonly hasTasks: boolean;
  readonly maxUnacked: number;
  readonly redelivery: Redelivery;
  readonly faults: ReadonlySet<BrokerFault>;
}

/** A consumer, and what it belongs to. */
export interface KnownConsumer {
  readonly consumer: Consumer;
  readonly subscription: Subscription;
}

/** A subscription of a loaded topic. Promises resolve when a broker would answer the call that they belong to. */
export interface Subscription {
  readonly name: string;
  /** The first consumer's. */
  readonly type: SubscriptionType;
  readonly consumers: Consumer[];
  /** A message was published. */
  publish(stored: Stored): Promise<void> | undefined;
  /** A consumer's client has come or gone: what it had open is delivered again. */
  redeliver(consumer: Consumer): Promise<void>;
  /** A consumer has opened a stream. */
  attached(consumer: Consumer): void;
  ack(offset: bigint): Promise<void>;
  /** `reason`: in the consumer's words. */
  nack(offset: bigint, delayMs: number, reason: string | undefined): Promise<void>;
  /** Gives a message more time. Returns whether it is open. */
  extend(offset: bigint, extensionMs: number): Promise<boolean>;
  /** Keeps a checkpoint with a message, for its next delivery. Returns whether it is open. */
  report(offset: bigint, checkpoint: Uint8Array): Promise<boolean>;
  /** Takes back the open messages that are skipped. Returns how many. */
  skip(): Promise<number>;
  /** Everything before this offset is acknowledged. */
  cursor(): bigint;
  /** The messages since its beginning that are not acknowledged. */
  missing(): Stored[];
  /** The topic is unloaded. */
  close(): void;
}
