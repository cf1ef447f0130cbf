// The three sides of a session: the subscription above it, the driver that makes its calls, and the rules for brokers' faults.

import type { CallOptions } from "../../cluster/broker-client.ts";
import type { Owner } from "../../cluster/ownership.ts";
import type { DanubeError } from "../../errors.ts";
import type { EventLog } from "../../events.ts";
import type { EndSignal } from "../../lib/end-signal.ts";
import type { KeyedLock } from "../../lib/keyed-lock.ts";
import type { LeaseAnswer } from "../../protocol/extend-visibility.ts";
import type { SubscriptionType } from "../../protocol/subscription-type.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";
import type { Delivery, DeliverySource } from "../delivery.ts";
import type { AcknowledgeHook } from "../hooks.ts";
import type { SubscribedPartition } from "../subscription.ts";
import type { ConsumerRef, ConsumerStream, ConsumerStreamListener } from "./consumer-stream.ts";
import type { Leases } from "./leases.ts";
import type { Ledger, LedgerListener } from "./ledger.ts";
import type { OffsetGaps } from "./offset-gaps.ts";

/** The consumer of one partition, or of a topic without any, wherever its owner is. */
export interface PartitionConsumer {
  /** Resolves when the stream is open. After that it is kept open. */
  open(signal: AbortSignal): Promise<void>;
  status(): SubscribedPartition;
  /** Whether the broker sends no more until something is acknowledged, as far as is known. */
  isFull(): boolean;
  /** The messages that fill the window, if it has not moved for `ms`. Otherwise none. */
  blockingFor(ms: number): Delivery[];
  /** What a known issue of brokers may have done to it. */
  suspicions(): Suspicion[];
  /** Resolves when the broker has answered the acknowledgements. */
  flush(): Promise<void>;
  /** The program stops reading, until `resumed` is aborted. Resolves when no further message is worth waiting for. Never rejects. */
  leave(resumed: AbortSignal, isBusy: () => boolean): Promise<void>;
  /** Ends the stream. The next consumer gets the messages that were not acknowledged. */
  close(): Promise<void>;
}

/** A stall or a loss that the client cannot be sure of. */
export interface Suspicion {
  readonly code: "SUBSCRIPTION_SUSPECT" | "BACKLOG_SUSPECT";
  readonly message: string;
}

export interface PartitionOptions extends Pick<DeliverySource, "topic" | "partition"> {
  /** The topic, or the partition, as brokers know it. */
  topicName: string;
  subscription: string;
  type: SubscriptionType;
  name: string;
  /** No other consumer subscribes under this name. */
  isNameUnique?: boolean;
  /** Its owner replaces the subscription with a new one if it fails with `isStranded`. */
  isDisposable?: boolean | undefined;
  keys?: readonly string[] | undefined;
  /** Has the consumers of one name in a client open their streams one after the other. */
  lock: KeyedLock;
  clientClosing: AbortSignal;
  /** How long the broker waits for an acknowledgement, where that is known. */
  ackTimeoutMs?: number | undefined;
  onAcknowledge?: AcknowledgeHook | undefined;
  listener: PartitionListener;
}

export interface PartitionListener extends Pick<LedgerListener, "onDelivery" | "onSettled"> {
  onEvent?(event: PartitionEvent): void;
}

export type PartitionEvent =
  | { type: "attached" | "standby" }
  /** The ledger has marked messages as lost. Unless that is certain, their handlers go on. */
  | { type: "lost"; source: DeliverySource; isCertain: boolean }
  /** The broker has left messages out. */
  | { type: "missed"; count: number }
  /** An attempt to open a stream has failed; `"failed"`: the last one. */
  | { type: "retry" | "failed"; error: DanubeError };

/** The two calls by which a consumer gets a stream. */
export interface JoinCalls {
  subscribe(owner: Owner, name: string, signal?: AbortSignal): Promise<ConsumerRef>;
  receive(consumer: ConsumerRef, listener: ConsumerStreamListener, signal: AbortSignal): Promise<ConsumerStream>;
}

/** All I/O of a session. Questions reject where no broker answers them. */
export interface Driver extends JoinCalls {
  readonly events: Pick<EventLog, "emit" | "warn">;
  /** Does `work` at the topic's owner, and again until it succeeds or its failure is final. Calls `onRetry` of the session. */
  atOwner<T>(work: (owner: Owner) => Promise<T>, signal: AbortSignal): Promise<T>;
  isOwner(owner: Owner, signal: AbortSignal): Promise<boolean>;
  forgetOwner(owner: Owner, error: DanubeError): void;
  /** Whether the broker says OK of the consumer (HealthCheck). */
  isAlive(consumer: ConsumerRef, signal: AbortSignal): Promise<boolean>;
  /** Whether any consumer of the subscription has a stream; `undefined` where the broker does not tell this client. */
  isConnected(owner: Owner, signal: AbortSignal): Promise<boolean | undefined>;
  /** Whether the owner has had a consumer of the subscription since it loaded the topic; `undefined` before 0.10. */
  isLoaded(owner: Owner, signal: AbortSignal): Promise<boolean | undefined>;
  isReliable(owner: Owner, signal: AbortSignal): Promise<boolean>;
  /** The offset of the next message, and the backlog; `undefined` where the broker does not tell this client. */
  position(owner: Owner, signal: AbortSignal): Promise<{ end: number; backlog: number | undefined } | undefined>;
  /** Whether the broker has the call: Nack came with 0.10, ExtendVisibility with 0.17. */
  knows(owner: Owner, call: "Nack" | "ExtendVisibility", signal: AbortSignal): Promise<boolean>;
  extend(owner: Owner, message: DeliveredMessage, ms: number, limits: Partial<CallOptions>): Promise<LeaseAnswer>;
  nack(owner: Owner, message: DeliveredMessage, delayMs: number): Promise<unknown>;
  acknowledge(owner: Owner, message: DeliveredMessage): void;
  /** Resolves when the broker has answered the acknowledgements so far. */
  flush(): Promise<void>;
  /** Calls `tick` and `check` of the session from now on, or no more. */
  monitor(isOn: boolean): void;
  close(): void;
}

/** A session, as its rules and its procedures see it. */
export interface SessionView extends Pick<PartitionConsumer, "flush"> {
  readonly options: PartitionOptions;
  readonly driver: Driver;
  readonly closing: EndSignal;
  /** The stream that was opened last. */
  readonly stream: ConsumerStream | undefined;
  /** Made for the first message: programs may have thousands of sessions that get none for hours. */
  readonly messages: { ledger: Ledger; leases: Leases; gaps: OffsetGaps | undefined } | undefined;
  /** `undefined` where the broker does not answer. */
  isAlive(consumer: ConsumerRef): Promise<boolean | undefined>;
  /** Replaces the stream that is open. */
  renew(): void;
  /** Another consumer has these messages, by default all. */
  lose(isCertain: boolean, deliveries?: Delivery[]): void;
}
