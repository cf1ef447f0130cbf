import { sendMessage } from "../../gen/danube/danube_api_wire.ts";
import type { BrokerCall, BrokerCallRequest } from "../cluster/broker-call.ts";
import type { Lease } from "../cluster/connection.ts";
import type { Target } from "../cluster/connection-pool.ts";
import { DanubeError, type SendOutcome } from "../errors.ts";
import type { Due } from "../lib/deadlines.ts";
import type { InFlightItem } from "../lib/in-flight.ts";
import { onAbort } from "../lib/on-abort.ts";
import { now } from "../lib/time.ts";
import type { BrokerTransport, Cancelable, Metadata } from "../transport/broker-transport.ts";
import { type EncodedMessage, sizeOf } from "./message.ts";
import type { BrokerProducer } from "./topic-producer.ts";

/** Told once how an attempt to send a message ended. */
export interface AttemptListener {
  acknowledged(entry: QueueEntry): void;
  failed(entry: QueueEntry, reason: unknown): void;
}

/** The sender of a partition, as its messages see it. */
export interface MessageSender extends AttemptListener {
  /** Of one attempt. The message's own deadline says nothing about the broker, and this time-out does. */
  readonly timeoutMs: number;
  /** Settles a message that is still under way with an error. */
  drop(entry: QueueEntry, error: DanubeError): void;
  /** The latest failure on the way to the owner, while there is none. */
  trouble(): DanubeError | undefined;
}

/** Told what becomes of the entries that it keeps. */
export interface SettlementListener {
  /** Called once for each entry. */
  settled(entry: QueueEntry, error: DanubeError | undefined): void;
  /** Its time is over. */
  expired(entry: QueueEntry): void;
}

/** A message between `send` and its settlement, and the request of each attempt. A class, because there is one for every message: its methods are made once. */
export class QueueEntry implements InFlightItem, Due<QueueEntry>, BrokerCallRequest<unknown> {
  readonly sender: MessageSender;
  readonly listener: SettlementListener;
  /** How long it may take in all. */
  readonly limitMs: number;
  readonly deadline: number;
  /** Bytes of the encoded message, as counted against the queue. */
  readonly size: number;
  /** As it was encoded last. */
  message: EncodedMessage;
  /** Until it is settled. */
  open = true;
  /** What would be known about the message if it were given up now. */
  outcome: SendOutcome = "not-sent";
  /** Of the latest attempt: the producer that it went to, the outcome before it, and its listener where that is not the sender. */
  producer: BrokerProducer | undefined;
  before: SendOutcome = "not-sent";
  told: AttemptListener | undefined;
  /** The latest failure. */
  failure: DanubeError | undefined;
  /** The call under way, where nothing else is done for the message. */
  call: Cancelable | undefined;
  /** The promise that `send` gave for it, and what that resolves with. */
  resolve: ((result: never) => void) | undefined;
  reject: ((error: DanubeError) => void) | undefined;
  result: unknown;
  waitsIn: InFlightItem["waitsIn"];
  older: QueueEntry | undefined;
  newer: QueueEntry | undefined;
  /** The user's. */
  readonly #stopListening: (() => void) | undefined;
  #ended: AbortController | undefined;

  constructor(
    message: EncodedMessage,
    limitMs: number,
    signal: AbortSignal | undefined,
    sender: MessageSender,
    listener: SettlementListener,
  ) {
    this.message = message;
    this.size = sizeOf(message);
    this.limitMs = limitMs;
    this.deadline = now() + limitMs;
    this.sender = sender;
    this.listener = listener;
    this.#stopListening =
      signal &&
      onAbort(signal, () => {
        const { outcome } = this;
        this.drop(new DanubeError("CANCELED", "the message was given up", { cause: signal.reason, outcome }));
      });
  }

  get key(): string | undefined {
    return this.message.fields.key;
  }

  /** Ends what is being done for the message when it is given up. Few ever need it. */
  get signal(): AbortSignal {
    if (!this.#ended) {
      this.#ended = new AbortController();
      if (!this.open) {
        this.#ended.abort();
      }
    }
    return this.#ended.signal;
  }

  get target(): Target {
    return (this.producer as BrokerProducer).owner.target;
  }

  get timeoutMs(): number {
    return this.sender.timeoutMs;
  }

  send(transport: BrokerTransport, header: Metadata, call: BrokerCall<unknown>): Cancelable {
    return transport.unary(
      { rpc: sendMessage, request: this.message.request, header, timeoutMs: this.timeoutMs },
      call,
    );
  }

  onSending(): void {
    this.outcome = "unknown";
  }

  onAnswer(_answer: unknown, lease: Lease): void {
    (this.told ?? this.sender).acknowledged(this);
    // After it: the connection that is let go now may be a user's own transport.
    lease.done();
  }

  onFailure(reason: unknown): void {
    (this.told ?? this.sender).failed(this, reason);
  }

  drop(error: DanubeError): void {
    this.sender.drop(this, error);
  }

  /** The sender's last word. */
  settle(error: DanubeError | undefined): void {
    this.open = false;
    // First: a caller that awaits a send goes on before one that awaits the flush that it was the last of.
    if (error) {
      this.reject?.(error);
    } else {
      this.resolve?.(this.result as never);
    }
    this.#stopListening?.();
    this.listener.settled(this, error);
    if (error) {
      this.#ended?.abort();
    }
  }
}
