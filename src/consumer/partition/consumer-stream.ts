import type { Cluster } from "../../cluster/cluster.ts";
import { runAbortable } from "../../cluster/connections/broker-call.ts";
import {
  type BrokerStream,
  type BrokerStreamListener,
  openBrokerStream,
} from "../../cluster/connections/broker-stream.ts";
import type { Owner } from "../../cluster/routing/ownership.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import { type DeliveredMessage, receiveMessages } from "../../wire/delivered-message.ts";

/** The time a broker needs to notice that a stream has ended. */
export const streamEndDelayMs = 50;

export type StreamEnd =
  /** The broker ended the stream, because another consumer took over or closed, or the topic is moving. */
  | { kind: "ended" }
  | { kind: "failed"; reason: unknown }
  /** The broker no longer recognizes the consumer. */
  | { kind: "moved" }
  /** The consumer should resubscribe. If the `after` signal is set, the consumer first waits for it to abort. */
  | { kind: "resubscribe"; after?: AbortSignal }
  /** A standby consumer had to resubscribe and is yielding the stream to the active consumer. */
  | { kind: "yielded" };

/** Identifies a consumer on its broker. */
export interface ConsumerRef {
  readonly owner: Owner;
  readonly consumerId: bigint;
  /** The consumer's ReceiveMessages call, if any. */
  readonly call?: BrokerStream | undefined;
}

export interface ConsumerStream extends ConsumerRef {
  /** Set when the stream has ended. */
  readonly result: StreamEnd | undefined;
  /**
   * After a request to pause, the broker's end of the call makes the stream `"paused"` instead of ending it. It then
   * stands for a consumer that keeps its messages without a call, and that `end` does not release.
   */
  pause?: "requested" | "paused" | undefined;
  /** Whether the connection of the call has been replaced, even if a pause has ended that call. */
  isConnectionReplaced(): boolean;
  end(result: StreamEnd): void;
}

export interface ConsumerStreamListener {
  /** Called before the first message. */
  onOpen?(stream: ConsumerStream): void;
  onMessage?(message: DeliveredMessage, bytes: number): void;
  /** Called when a stream that had opened ends. */
  onEnd?(stream: ConsumerStream, end: StreamEnd): void;
}

/**
 * Opens a ReceiveMessages stream. The broker ends the consumer's previous stream, even if another process opened that
 * stream.
 */
export function openConsumerStream(
  { brokers, attemptTimeoutMs: timeoutMs }: Cluster,
  { owner, consumerId }: ConsumerRef,
  listener: ConsumerStreamListener,
  signal: AbortSignal,
): Promise<ConsumerStream> {
  return runAbortable(signal, (resolve, reject) => {
    const stream = new OpenStream(owner, consumerId, listener, { resolve, reject });
    const request = { target: owner.target, rpc: receiveMessages, request: { consumerId }, timeoutMs };
    return {
      begin: () => (stream.call = openBrokerStream(brokers, request, stream)),
      cancel: () => stream.end({ kind: "ended" }),
    };
  });
}

type PendingOpen = { resolve(stream: ConsumerStream): void; reject(reason: unknown): void };

class OpenStream implements ConsumerStream, BrokerStreamListener<DeliveredMessage> {
  readonly owner: Owner;
  readonly consumerId: bigint;
  call: BrokerStream | undefined;
  result: StreamEnd | undefined;
  pause: ConsumerStream["pause"];
  readonly #listener: ConsumerStreamListener;
  #opening: PendingOpen | undefined;
  #pausedCall: BrokerStream | undefined;

  constructor(owner: Owner, consumerId: bigint, listener: ConsumerStreamListener, opening: PendingOpen) {
    this.owner = owner;
    this.consumerId = consumerId;
    this.#listener = listener;
    this.#opening = opening;
  }

  isConnectionReplaced(): boolean {
    return (this.call ?? this.#pausedCall)?.isConnectionReplaced() === true;
  }

  end(result: StreamEnd): void {
    this.call?.cancel();
    if (!this.result) {
      this.result = result;
      if (!this.#opening) {
        this.#listener.onEnd?.(this, result);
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
    if (this.pause) {
      this.pause = "paused";
      this.call?.cancel();
      this.#pausedCall = this.call;
      this.call = undefined;
      return;
    }
    this.#opening?.reject(new CallFailure("lost", `${this.owner.target.url} closed the stream while it was opening`));
    this.end({ kind: "ended" });
  }

  onFailure(reason: unknown): void {
    this.#opening?.reject(reason);
    this.end({ kind: "failed", reason });
  }
}
