// Everything that the applications of a scenario observed. Times are virtual milliseconds.
import type { DanubeError, Health } from "../../../src/entries/main.ts";
import type { BugStall, MessageLoss } from "../../../src/testing/state/fault-effects.ts";
import type { TimedEvent } from "../harness/process.ts";
import type { PublisherSpec, Scenario } from "./scenario.ts";

export interface History {
  readonly scenario: Scenario;
  readonly processes: ProcessRecord[];
  readonly sends: Send[];
  readonly attempts: Attempt[];
  readonly requests: Request[];
  /** Unexpected rejections of `run`, of a loop, or of a call that sets something up. */
  readonly errors: { process: ProcessRecord; call: string; error: DanubeError; at: number }[];
  /** The messages that the brokers accepted, in order. A message that was stored twice appears twice. */
  readonly stored: StoredMessage[];
  readonly deadLetters: { id: string; subscription: string }[];
  readonly scriptRuns: ScriptRun[];
  readonly scriptStored: StoredMessage[];
  /** `SUBSCRIPTION ID` for each message of the script that a listed subscription has received. */
  readonly scriptReceipts: Set<string>;
  /**
   * By `SUBSCRIPTION ID`, when the broker first got an acknowledgement for a message or skipped it. On a non-reliable
   * topic, when it passed the message to a consumer.
   */
  readonly consumedAt: Map<string, number>;
  /** The `SUBSCRIPTION ID` of each non-reliable message that the broker dropped from a consumer's queue. */
  readonly overflowed: Set<string>;
  readonly losses: LossRecord[];
  readonly bugStalls: StallRecord[];
  /** The periods during which a partition was being added. */
  readonly growths: { partition: string; from: number; to: number }[];
  /** When the applications had been set up. The times of the scenario's events count from here. */
  startedAt: number;
  eventsEndedAt: number;
  /** When the faults had ended and the services had nothing left to do. The final messages are sent afterwards. */
  quietAt: number;
  /** When the final messages had been given time to arrive. The processes shut down afterwards. */
  endedAt: number;
  /** The most unacknowledged messages that brokers may have allowed in a partition. */
  largestWindow: number;
  /** Whether the services were still handling messages an hour after the last one was sent. */
  isStillBusy: boolean;
}

export interface ProcessRecord {
  readonly name: string;
  /** The name of the subscription, if the process is a replica of a service. */
  readonly subscription: string | undefined;
  readonly events: readonly TimedEvent[];
  readonly startedAt: number;
  /** When the process had set up its producer or subscription. */
  runningAt: number | undefined;
  /** When the process was killed or began to shut down. */
  stoppedAt: number | undefined;
  readonly pauses: { from: number; to: number }[];
  /** When the network last dropped its connections silently. An idle one stays in use until a call reveals that. */
  linkDroppedAt?: number;
  /** One sample per second, from `runningAt` to `stoppedAt`, except while the process is paused. */
  readonly samples: Sample[];
  /** The last call of `close()`, unless the process was killed. */
  close?: { calledAt: number; resolvedAt: number; timeoutMs: number };
  /** Number of timers and sockets that were still open after `close()`. */
  leakedHandles: number;
  /** Whether the process gives itself a reason for warnings, for example with a timeout that is too short. */
  mayWarn: boolean;
}

interface Sample extends Health {
  readonly at: number;
  /** Whether a subscription of the process has no working connection to its broker. */
  readonly isCutOff: boolean;
  /** The sum of `missed` in the status of the process's subscriptions. */
  readonly missed: number;
}

export interface Send {
  /** Unique for each call of `send`. */
  readonly id: string;
  /** Shared by a message and the application's resends of it. */
  readonly eventId: string;
  readonly spec: PublisherSpec;
  readonly process: ProcessRecord;
  readonly key: string | undefined;
  /** When the application began to publish the message, which may include creating a producer. */
  readonly startedAt: number;
  /** When `send` was called. */
  sentAt: number | undefined;
  /** The partition count of the producer, once `send` has been called. */
  partitions: number | undefined;
  expiresAt: number | undefined;
  settledAt: number | undefined;
  error: DanubeError | undefined;
}

/** One process of the script. */
export interface ScriptRun {
  readonly process: ProcessRecord;
  readonly sends: ScriptSend[];
  readonly flushes: { earlier: readonly ScriptSend[]; resolvedAt: number }[];
  close?: { earlier: readonly ScriptSend[]; calledAt: number; timeoutMs: number | null; resolvedAt?: number };
  /** The messages that were still queued when a stream had closed. */
  queuedAfterStream?: number;
  wasKilled: boolean;
}

export interface ScriptSend {
  readonly id: string;
  readonly startedAt: number;
  readonly timeoutMs: number;
  abortedAt?: number;
  settledAt?: number;
  error?: DanubeError;
}

export interface StoredMessage {
  readonly id: string;
  /** The topic or partition. */
  readonly topic: string;
}

/** One call of a handler, or one iteration of a loop. */
export interface Attempt {
  readonly id: string;
  readonly subscription: string;
  readonly process: ProcessRecord;
  /** The value of `message.attempt`. */
  readonly number: number;
  readonly isIntact: boolean;
  readonly startedAt: number;
  endedAt: number | undefined;
  result: "succeeded" | "failed" | "aborted" | undefined;
}

export interface Request {
  readonly text: string;
  readonly process: ProcessRecord;
  readonly startedAt: number;
  settledAt: number | undefined;
  reply: string | undefined;
  error: DanubeError | undefined;
}

export interface LossRecord extends Omit<MessageLoss, "messages"> {
  readonly at: number;
  readonly ids: ReadonlySet<string>;
}

export interface StallRecord extends BugStall {
  readonly from: number;
  to: number;
}

export function isAcknowledged({ settledAt, error }: Send | ScriptSend): boolean {
  return settledAt !== undefined && error === undefined;
}
