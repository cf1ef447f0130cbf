import { abortable } from "../../cluster/abortable.ts";
import { type BrokerStream, type BrokerStreamListener, openBrokerStream } from "../../cluster/broker-stream.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { Owner } from "../../cluster/ownership.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import { type DeliveredMessage, receiveMessages } from "../../wire/delivered-message.ts";

/** The time that a broker needs to see that a stream has ended. */
export const endedMs = 50;

export type StreamEnd =
  /** The broker ended it: another consumer has taken over, or the topic leaves this broker. */
  | { why: "ended" }
  | { why: "failed"; reason: unknown }
  /** The broker does not know the consumer any more. */
  | { why: "moved" }
  /** The same consumer is to open another one. */
  | { why: "renew" }
  /** The consumer is to subscribe again: at once, or when `after` is aborted. */
  | { why: "resubscribe"; after?: AbortSignal }
  /** A standby has had to subscribe again, and leaves the stream to the consumer that has the messages. */
  | { why: "offered" };

/** A consumer as its broker knows it. */
export interface ConsumerRef {
  readonly owner: Owner;
  readonly consumerId: bigint;
  /** Its ReceiveMessages, if it has had one. */
  readonly call?: BrokerStream | undefined;
}

export interface ConsumerStream extends ConsumerRef {
  /** Set when it is over. */
  readonly result: StreamEnd | undefined;
  end(why: StreamEnd): void;
}

export interface ConsumerStreamListener {
  /** Before the first message. */
  onOpen?(stream: ConsumerStream): void;
  onMessage?(message: DeliveredMessage, bytes: number): void;
  /** A stream that was open is over. */
  onOver?(stream: ConsumerStream, end: StreamEnd): void;
}

/** Calls ReceiveMessages, which ends the stream that the consumer had, in whichever process. */
export function openConsumerStream(
  { brokers, attemptTimeoutMs: timeoutMs }: Cluster,
  { owner, consumerId }: ConsumerRef,
  listener: ConsumerStreamListener,
  signal: AbortSignal,
): Promise<ConsumerStream> {
  return abortable(signal, (resolve, reject) => {
    const stream = new OpenStream(owner, consumerId, listener, { resolve, reject });
    const request = { target: owner.target, rpc: receiveMessages, request: { consumerId }, timeoutMs };
    return {
      begin: () => (stream.call = openBrokerStream(brokers, request, stream)),
      cancel: () => stream.end({ why: "ended" }),
    };
  });
}

type Opening = { resolve(stream: ConsumerStream): void; reject(reason: unknown): void };

class OpenStream implements ConsumerStream, BrokerStreamListener<DeliveredMessage> {
  readonly owner: Owner;
  readonly consumerId: bigint;
  call: BrokerStream | undefined;
  result: StreamEnd | undefined;
  readonly #listener: ConsumerStreamListener;
  #opening: Opening | undefined;

  constructor(owner: Owner, consumerId: bigint, listener: ConsumerStreamListener, opening: Opening) {
    this.owner = owner;
    this.consumerId = consumerId;
    this.#listener = listener;
    this.#opening = opening;
  }

  end(why: StreamEnd): void {
    this.call?.cancel();
    if (!this.result) {
      this.result = why;
      if (!this.#opening) {
        this.#listener.onOver?.(this, why);
      }
    }
  }

  onOpen(): void {
    this.#opening?.resolve(this);
    this.#opening = undefined;
    this.#listener.onOpen?.(this);
  }

  onMessage(message: DeliveredMessage, bytes: number): void {
    this.#listener.onMessage?.(message, bytes);
  }

  onEnd(): void {
    this.#opening?.reject(new CallFailure("lost", `${this.owner.target.url} ended the stream before it began`));
    this.end({ why: "ended" });
  }

  onFailure(reason: unknown): void {
    this.#opening?.reject(reason);
    this.end({ why: "failed", reason });
  }
}
