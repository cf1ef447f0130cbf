import { sendMessage } from "../../../gen/danube/danube_api_wire.ts";
import type { BrokerCall, BrokerCallRequest } from "../../cluster/connections/broker-call.ts";
import type { Lease } from "../../cluster/connections/connection.ts";
import type { Target } from "../../cluster/connections/connection-pool.ts";
import { DanubeError, type SendOutcome } from "../../errors.ts";
import { onAbort } from "../../lib/abort.ts";
import type { DeadlineItem } from "../../lib/deadlines.ts";
import type { InFlightItem } from "../../lib/in-flight.ts";
import type { BrokerTransport, Cancelable, Metadata, UnaryCallHandle } from "../../transport/broker-transport.ts";
import type { Destination } from "../diagnostics/send-stalls.ts";
import { type EncodedMessage, sizeOf } from "../message.ts";
import type { BrokerProducer } from "../setup/registration.ts";

/** Receives the result of a send attempt, exactly once. */
export interface AttemptListener {
  onAcknowledged(entry: QueueEntry): void;
  onFailed(entry: QueueEntry, reason: unknown): void;
}

/** Tells a backlog from an outage when a message times out. */
export interface QueueProgress {
  /** When the queue last advanced, give or take one round trip. */
  advancedAt: number;
  /** Like `advancedAt`, but ignores the messages that have timed out. */
  acknowledgedAt: number;
  /** When a message last succeeded after a failed attempt, and that failure. */
  recoveredAt: number;
  recoveredFrom: DanubeError | undefined;
}

/** The part of a partition sender that queue entries use. */
export interface MessageSender extends AttemptListener {
  readonly destination: Destination;
  readonly progress: QueueProgress;
  /** Timeout of one attempt. Unlike the message's deadline, its expiry indicates an unresponsive broker. */
  readonly timeoutMs: number;
  /** Fails a pending message. */
  drop(entry: QueueEntry, error: DanubeError): void;
  /** Returns the latest error that occurred while contacting the topic's owner, or `undefined` while connected. */
  currentError(): DanubeError | undefined;
  /** Returns the token function's failure, while it prevents all calls. */
  tokenFailure(): DanubeError | undefined;
}

/** Receives a notification when a queue entry is settled or expires. */
export interface SettlementListener {
  /** Called exactly once per entry, when it is acknowledged or fails. */
  settled(entry: QueueEntry, error: DanubeError | undefined): void;
  /** Called when the entry's deadline has passed. */
  expired(entry: QueueEntry): void;
}

/**
 * A queued message, from the `send` call until it is acknowledged or fails. It also serves as the request object of
 * each attempt. Implemented as a class to avoid allocating closures per message.
 */
export class QueueEntry implements InFlightItem, DeadlineItem<QueueEntry>, BrokerCallRequest<unknown> {
  readonly sender: MessageSender;
  readonly listener: SettlementListener;
  /** The caller's timeout, which includes the wait for a lazy producer's creation. */
  readonly callerLimitMs: number;
  /** The time for queueing and retries. */
  readonly limitMs: number;
  readonly deadline: number;
  /** When the message left the queue, as of its latest attempt. */
  dequeuedAt: number = Number.NEGATIVE_INFINITY;
  /** Encoded size in bytes, as counted against the queue limit. */
  readonly size: number;
  /** The most recent encoding of the message. */
  message: EncodedMessage;
  /** `true` until the entry is settled. */
  isPending = true;
  /** The producer used by the latest attempt. */
  producer: BrokerProducer | undefined;
  /** The outcome before the latest attempt. */
  previousOutcome: SendOutcome = "not-sent";
  /** The listener of the latest attempt. Defaults to the sender. */
  attemptListener: AttemptListener | undefined;
  /** The error from the most recent failed attempt. */
  failure: DanubeError | undefined;
  /** The in-flight call. Set only for a first attempt that bypasses the retry loop. */
  call: Cancelable | undefined;
  /** Resolves the promise returned by `send` with `result`. */
  resolve: ((result: never) => void) | undefined;
  reject: ((error: DanubeError) => void) | undefined;
  result: unknown;
  waitQueue: InFlightItem["waitQueue"];
  older: QueueEntry | undefined;
  newer: QueueEntry | undefined;
  /** Removes the listener from the caller's signal. */
  readonly #stopListening: (() => void) | undefined;
  #abortController: AbortController | undefined;
  #outcome: SendOutcome = "not-sent";
  /** The transport's call for the current attempt. */
  #attempt: UnaryCallHandle | undefined;

  constructor(
    message: EncodedMessage,
    queuedAt: number,
    callerLimitMs: number,
    waitedMs: number,
    signal: AbortSignal | undefined,
    sender: MessageSender,
    listener: SettlementListener,
  ) {
    this.message = message;
    this.size = sizeOf(message);
    this.callerLimitMs = callerLimitMs;
    this.limitMs = Math.max(1, callerLimitMs - waitedMs);
    this.deadline = queuedAt + this.limitMs;
    this.sender = sender;
    this.listener = listener;
    this.#stopListening = signal && onAbort(signal, () => this.drop(sendAbortedError(signal, this.outcome)));
  }

  /** The outcome to report if the message failed now. An attempt counts once its request has been sent completely. */
  get outcome(): SendOutcome {
    return this.#attempt?.isUnsent?.() ? this.previousOutcome : this.#outcome;
  }

  set outcome(outcome: SendOutcome) {
    this.#attempt = undefined;
    this.#outcome = outcome;
  }

  /** Whether an attempt has started and not failed. A hung broker may never read all of a large message. */
  isInFlight(): boolean {
    return this.#attempt !== undefined;
  }

  /** Whether the first attempt is waiting for a slow link rather than for the broker. */
  isDelayed(): boolean {
    return !this.failure && this.#attempt?.isDelayed?.() === true;
  }

  get key(): string | undefined {
    return this.message.fields.key;
  }

  /** A signal that aborts when the message fails. Created lazily, because only the retry path needs it. */
  get signal(): AbortSignal {
    if (!this.#abortController) {
      this.#abortController = new AbortController();
      if (!this.isPending) {
        this.#abortController.abort();
      }
    }
    return this.#abortController.signal;
  }

  get target(): Target {
    return (this.producer as BrokerProducer).owner.target;
  }

  get timeoutMs(): number {
    return this.sender.timeoutMs;
  }

  send(transport: BrokerTransport, header: Metadata, call: BrokerCall<unknown>): UnaryCallHandle {
    const { message, timeoutMs, limitMs } = this;
    const { request } = message;
    this.#attempt = transport.unary(
      // The transport uses these two objects only as keys, to share a slow link between producers and partitions.
      { rpc: sendMessage, request, header, timeoutMs, limitMs, producer: this.listener, partition: this.sender },
      call,
    );
    return this.#attempt;
  }

  onSending(): void {
    this.outcome = "unknown";
    this.dequeuedAt = this.sender.progress.advancedAt;
  }

  onResponse(_response: unknown, lease: Lease): void {
    (this.attemptListener ?? this.sender).onAcknowledged(this);
    // Release the connection last, because releasing it may call into a custom transport.
    lease.release();
  }

  onFailure(reason: unknown): void {
    (this.attemptListener ?? this.sender).onFailed(this, reason);
  }

  drop(error: DanubeError): void {
    this.sender.drop(this, error);
  }

  /** Resolves or rejects the promise returned by `send`. Called by the sender with the final result. */
  settle(error: DanubeError | undefined): void {
    this.isPending = false;
    // Settle the promise first, so that a caller awaiting the last send resumes before a caller awaiting `flush()`.
    if (error) {
      this.reject?.(error);
    } else {
      this.resolve?.(this.result as never);
    }
    this.#stopListening?.();
    this.listener.settled(this, error);
    if (error) {
      this.#abortController?.abort();
    }
  }
}

export function sendAbortedError(signal: AbortSignal, outcome: SendOutcome = "not-sent"): DanubeError {
  return new DanubeError("CANCELED", "send() was aborted", { cause: signal.reason, outcome });
}
