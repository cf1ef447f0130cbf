import type { CaptureInput } from "../hooks.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import type { TopicProducer } from "../setup/registration.ts";
import type { SubscriptionBacklog } from "../types.ts";
import type { QueueEntry } from "./queue-entry.ts";

/** Holds back the messages of one partition while its consumers are far behind. Implemented in `producer/backlog/`. */
export interface SendGate {
  /** Number of messages that have passed, and how many of them are settled. */
  readonly started: number;
  readonly settled: number;
  /** Called when the application sends a message. */
  onQueued(entry: QueueEntry): void;
  /** Called when it is a message's turn. Returns `false` if the gate will release it later, in order. */
  pass(entry: QueueEntry): boolean;
  /** Called when a message that has had its turn is settled. Returns whether it was still being held. */
  onSettled(entry: QueueEntry, error: { readonly code: string } | undefined): boolean;
  closeWithin(ms: number): void;
  /** Whether one more message might be held, if `extra` others are added first. */
  isFull(extra: number): boolean;
  /** Whether messages are being held. */
  isWaiting(): boolean;
  backlogs(): SubscriptionBacklog[];
}

/** A gate's view of the sender of its partition. */
export interface GatedSender {
  /** Starts sending a message that was held. */
  release(entry: QueueEntry): void;
  /** Returns the messages that have not had their turn. */
  queued(): QueueEntry[];
  pendingCount(): number;
  /** Estimates how long the pending messages take to send. */
  drainMs(): number;
}

/** A gate's view of its producer. */
export interface GatedProducer {
  readonly options: ResolvedProducerOptions;
  readonly topicProducers: readonly TopicProducer[];
  /** Number of pending messages in all partitions. */
  pendingCount(): number;
  /** Whether the application awaited `ready()` before its latest message. */
  isPaced(): boolean;
  readonly captureInput: CaptureInput | undefined;
}

export type CreateGate = (topicProducer: TopicProducer, sender: GatedSender) => SendGate;

/** Returns `undefined` if the producer can never wait. */
export type GateProvider = (producer: GatedProducer) => CreateGate | undefined;
