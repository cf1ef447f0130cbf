import type { DanubeError } from "../errors.ts";
import type { Dispatch } from "../protocol/dispatch.ts";
import type { MessageId, Payload } from "./message.ts";
import type { CloseOptions, ProducerOptions, SendOptions } from "./options.ts";
import type { WritableOptions } from "./writable.ts";

/** A producer of values of type `T`. Its functions do not use `this`, so you can destructure it. */
export interface Producer<T = Payload> {
  /**
   * Publishes a message (SendMessage), and resolves with its id when the broker has accepted it. A reliable topic then
   * has it in its log, and on disk within about 5 s. A non-reliable topic has passed it to the consumers that are
   * connected, if there are any. The producer's schema encodes the payload during the call.
   *
   * While the broker is away, the message waits, and is sent again to the topic's new owner. If the outcome of an
   * attempt is unknown, it may arrive twice. Rejects with a {@link DanubeError} whose `outcome` tells whether the
   * message may have arrived: `TIMEOUT` after `timeoutMs`, `QUEUE_FULL` and `MESSAGE_TOO_LARGE` at once,
   * `SCHEMA_REJECTED` at once if the schema checks values, `CANCELED`, `CLOSED`, or the broker's reason. Wrong
   * arguments are a `TypeError`.
   */
  readonly send: (payload: T, options?: SendOptions) => Promise<MessageId>;
  /**
   * Resolves when the queue has room and, at the present rate, the next message would leave it within a quarter of
   * `sendTimeoutMs`. Await it before each `send` to publish as fast as the broker accepts messages.
   */
  ready(): Promise<void>;
  /**
   * A stream that publishes what is written to it, with backpressure: `readable.pipeTo(writable())`. Closing it flushes
   * the queue and leaves the producer open. The first failed send errors it.
   */
  writable<V extends T = T>(options?: WritableOptions<V>): WritableStream<V>;
  /** Resolves when everything sent before this call is settled. Never rejects. */
  flush(): Promise<void>;
  /**
   * Accepts no more messages, and waits until the queued ones are settled. After `timeoutMs` milliseconds it rejects
   * the rest with `CLOSED`; by default each message keeps its own time limit. The broker is not told, and keeps the
   * producer's name. You can call it again. It rejects only with a `TypeError`, for wrong options.
   */
  close(options?: CloseOptions): Promise<void>;
  /** The topic, as it was given. */
  readonly topic: string;
  /** The producer's name, given or by default. */
  readonly name: string;
  /** The number of partitions, or 0 if the topic has none. */
  readonly partitions: number;
  /** The topic's dispatch: the one asked for, or the one that the topic has. */
  readonly dispatch: Dispatch;
  /** `close()`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** A producer, in `status()`. */
export interface ProducerStatus {
  /** The topic. */
  topic: string;
  /** The producer's name. */
  name: string;
  /** Messages that are not settled. */
  queuedMessages: number;
  /** The same in bytes of encoded messages. */
  queuedBytes: number;
  /** Messages that the broker has accepted. */
  acknowledged: bigint;
  /** Messages that were queued and then rejected. */
  failed: bigint;
  /** The topic or the partitions that have no known owner. The client looks for it while messages wait. */
  recovering: {
    topic: string;
    /** Milliseconds since 1970. */
    since: number;
    /** The latest failure. */
    error: DanubeError;
  }[];
}

/** `Danube.createProducer`, for the parts of a client that use it. */
export type CreateProducer = <T = Payload>(options: ProducerOptions<T>) => Promise<Producer<T>>;
