import type { DanubeError } from "../errors.ts";
import type { Dispatch } from "../protocol/dispatch.ts";
import type { MessageId, Payload } from "./message.ts";
import type { CloseOptions, ProducerOptions, SendOptions } from "./options.ts";
import type { WritableOptions } from "./writable.ts";

/** Publishes values of type `T` to a topic. Its methods do not use `this`, so they can be destructured. */
export interface Producer<T = Payload> {
  /**
   * Publishes a message, and resolves with its ID when the broker has accepted it. At that point, a reliable topic has
   * stored the message in its log, and writes it to disk within about 5 seconds. A non-reliable topic has passed the
   * message to the connected consumers, if any. The payload is encoded synchronously, before `send` returns.
   *
   * While the broker is unavailable, the message stays queued and is retried on the topic's new owner. Retrying an
   * attempt with an unknown outcome may create a duplicate; see {@link ProducerOptions.resend}.
   *
   * Rejects with a `TypeError` for invalid arguments, or with a {@link DanubeError} whose `outcome` shows whether the
   * message may have arrived:
   *
   * - `TIMEOUT` if the message is not acknowledged within `timeoutMs`.
   * - `QUEUE_FULL` or `MESSAGE_TOO_LARGE` if a limit is exceeded. Client-side limits are checked immediately.
   * - `SCHEMA_REJECTED` if the payload is invalid. A schema that validates payloads does so immediately.
   * - `CANCELED`, `CLOSED`, or an error from the broker.
   *
   * @example
   * ```ts
   * const id = await producer.send("hello", { key: "user-17", attributes: { source: "web" } });
   * ```
   */
  readonly send: (payload: T, options?: SendOptions) => Promise<MessageId>;
  /**
   * Applies backpressure. Resolves when the queue has capacity and, at the current rate, the next message would be sent
   * within a quarter of `sendTimeoutMs`. Await it before each `send` to publish as fast as the broker allows.
   *
   * @example
   * ```ts
   * for (const line of lines) {
   *   await producer.ready();
   *   producer.send(line).catch(console.error);
   * }
   * await producer.flush();
   * ```
   */
  ready(): Promise<void>;
  /**
   * Returns a stream that publishes each written value, with backpressure. Closing the stream flushes the queue and
   * leaves the producer open. If a send fails, the stream enters the errored state.
   *
   * @example
   * ```ts
   * await ReadableStream.from(["a", "b"]).pipeTo(producer.writable<string>());
   * ```
   */
  writable<V extends T = T>(options?: WritableOptions<V>): WritableStream<V>;
  /** Resolves when every message sent before this call has been acknowledged or has failed. Never rejects. */
  flush(): Promise<void>;
  /**
   * Stops accepting messages, and waits until the queued ones are settled. If `timeoutMs` is set, sends that are still
   * pending after that time reject with `CLOSED`. The broker is not notified, and keeps the producer's name.
   *
   * Idempotent. Rejects only with a `TypeError`, for invalid options.
   *
   * @example
   * ```ts
   * await producer.close({ timeoutMs: 5_000 });
   * ```
   */
  close(options?: CloseOptions): Promise<void>;
  /** Topic name, as passed to `createProducer`. */
  readonly topic: string;
  /** Producer name. */
  readonly name: string;
  /** Number of partitions, or 0 if the topic is not partitioned. */
  readonly partitions: number;
  /** The topic's dispatch strategy, as requested or as detected from the existing topic. */
  readonly dispatch: Dispatch;
  /** Calls `close()` at the end of an `await using` scope. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** A snapshot of a producer's state, as listed in `status().producers`. */
export interface ProducerStatus {
  /** Topic name. */
  topic: string;
  /** Producer name. */
  name: string;
  /** Number of queued and in-flight messages. */
  queuedMessages: number;
  /** Encoded size of the queued and in-flight messages, in bytes. */
  queuedBytes: number;
  /** Number of messages acknowledged by the broker. */
  acknowledged: bigint;
  /** Number of messages that failed after being queued. */
  failed: bigint;
  /**
   * The topic or partitions whose owner is currently unknown. The client keeps looking up the owner as long as messages
   * are queued.
   */
  recovering: {
    topic: string;
    /** When the owner was lost, as Unix time in milliseconds. */
    since: number;
    /** The most recent failure. */
    error: DanubeError;
  }[];
}

/** The signature of `Danube.createProducer`, for internal components that create producers. */
export type CreateProducer = <T = Payload>(options: ProducerOptions<T>) => Promise<Producer<T>>;
