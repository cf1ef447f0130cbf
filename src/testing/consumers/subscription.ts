import type { ConsumerRequest_SubscriptionType as SubscriptionType } from "../../../gen/danube/danube_api_pb.ts";
import type { Timers } from "../lib/timers.ts";
import type { BrokerFault } from "../types.ts";
import type { Consumer } from "./consumer.ts";
import type { RedeliverySettings } from "./redelivery.ts";
import type { LogEntry } from "./stored-message.ts";

/** The settings that control how a broker dispatches messages. */
export interface DispatchSettings {
  readonly timers: Timers;
  readonly maxUnacked: number;
  readonly redelivery: RedeliverySettings;
  readonly faults: ReadonlySet<BrokerFault>;
}

/** The settings that an administrator can change for one subscription. */
export type SubscriptionSettings = Pick<DispatchSettings, "maxUnacked" | "redelivery">;

/** A consumer and its subscription. */
export interface ConsumerEntry {
  readonly consumer: Consumer;
  readonly subscription: Subscription;
}

/**
 * A subscription of a loaded topic. The promises that its methods return resolve at the point at which a real broker
 * would respond to the corresponding RPC.
 */
export interface Subscription {
  readonly name: string;
  /** The subscription type, which is determined by the first consumer. */
  readonly type: SubscriptionType;
  readonly consumers: Consumer[];
  /** Called when a message is published to the topic. */
  publish(entry: LogEntry): void;
  /** Called when a consumer opens its stream, or its client closes it. */
  onStreamChanged(consumer: Consumer): void;
  /** Called after a consumer has been removed from `consumers`. */
  onRemoved(consumer: Consumer): void;
  /** Applies new settings, also to the messages that are in flight. */
  configure(settings: SubscriptionSettings): void;
  /** Returns the number of messages that occupy the window, or `undefined` while the subscription's work is blocked. */
  inFlightCount(): number | undefined;
  ack(offset: bigint): Promise<void>;
  nack(offset: bigint, delayMs: number, reason: string | undefined): Promise<void>;
  /** Extends a message's ack deadline. Returns whether the message is unacknowledged. */
  extend(offset: bigint, extensionMs: number): Promise<boolean>;
  /** Stores a checkpoint for the message's next delivery. Returns whether the message is unacknowledged. */
  storeCheckpoint(offset: bigint, checkpoint: Uint8Array): Promise<boolean>;
  /** Evicts the unacknowledged messages that are canceled or past their deadline, and returns their count. */
  evictSkipped(): Promise<number>;
  /** Returns the offset before which all messages are acknowledged. */
  cursor(): bigint;
  /** Returns the unacknowledged messages published since the subscription was created. */
  unackedMessages(): LogEntry[];
  /** Returns the bug that currently prevents deliveries, if any. */
  stalledBy(): BrokerFault | undefined;
  /** Stops dispatching. The caller disconnects the consumers. */
  close(): void;
}
