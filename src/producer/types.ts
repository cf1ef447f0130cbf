import type { Dispatch } from "../cluster/topics/dispatch.ts";
import type { DanubeError } from "../errors.ts";
import type { MessageId, Payload } from "./message.ts";
import type { CloseOptions, SendOptions } from "./options.ts";
import type { WritableOptions } from "./writable.ts";

/**
 * Publishes values of type `T` to a topic. Its methods do not use `this`, so they can be destructured.
 *
 * An unreferenced producer can be garbage-collected after one to two idle minutes, unless it is exclusive.
 */
export interface Producer<T = Payload> {
  /**
   * Publishes a message. Resolves with the message ID when the broker has accepted the message. The payload is encoded
   * synchronously, before `send` returns.
   *
   * On a reliable topic, an accepted message is in the topic's log and is written to disk within about 5 seconds. On a
   * non-reliable topic, an accepted message has been passed to any connected consumers.
   *
   * If the topic's broker is unavailable, the message stays queued until a broker serves the topic again. Retries may
   * create duplicates. See {@link ProducerOptions.resend}.
   *
   * Rejects with a `TypeError` if an argument is invalid. Other failures reject with a {@link DanubeError}. Its
   * `outcome` property indicates whether the broker may have received the message. Common codes are:
   *
   * - `TIMEOUT`: the message was not acknowledged within `timeoutMs`.
   * - `UNAUTHENTICATED`: the token was rejected, or the token function failed until `timeoutMs` had passed.
   * - `QUEUE_FULL`: the send queue is full.
   * - `MESSAGE_TOO_LARGE`: the message exceeds the size limit.
   * - `SCHEMA_REJECTED`: the payload does not match the schema.
   * - `CANCELED`: `signal` was aborted.
   * - `CLOSED`: the producer or client was closed.
   *
   * Client-side limits and schema validation are checked before the message is queued.
   *
   * @example
   * ```ts
   * const { id } = await producer.send("hello", { key: "user-17", attributes: { source: "web" } });
   * ```
   */
  readonly send: (payload: T, options?: SendOptions) => Promise<MessageId>;
  /**
   * Waits until the producer can accept another message. Await it before each `send` to apply backpressure.
   *
   * The producer is ready when both conditions hold:
   *
   * - The queue has space for a message of `maxMessageBytes`, or is at most half full.
   * - A new message would wait for at most a quarter of `sendTimeoutMs`, even behind the busiest key or partition. The
   *   queue holds what the broker acknowledged in the last 4 s, plus 64 messages or about 240 kB. For messages that are
   *   sorted by key, these limits are 5 s and 800 messages.
   *
   * A `send` that directly follows `ready()` never rejects with `QUEUE_FULL`, even if many callers share the producer.
   * Prepare the payload first, because an unused reservation passes to the next caller after 10 ms.
   *
   * The guarantee requires every caller to await `ready()`. One that skips it can take the last place in the queue.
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
   * Returns a `WritableStream` that publishes each value written to it. The stream applies backpressure. Closing the
   * stream flushes the queue but does not close the producer. If a send fails, the stream enters the errored state.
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
   * Closes the producer. It stops accepting messages and waits for pending sends to succeed or fail. If `timeoutMs` is
   * set, sends that are still pending after that time reject with `CLOSED`. The broker is not notified, so the
   * producer's name stays registered.
   *
   * This method is idempotent. It rejects only if the options are invalid, with a `TypeError`.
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
  /** The topic's dispatch strategy. If none was requested, this is the strategy that the client detected. */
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
  acknowledged: number;
  /** Number of messages that failed after being queued. */
  failed: number;
  /**
   * The topics or partitions whose broker is currently unavailable. The client keeps looking for a broker as long as
   * messages are queued.
   */
  recovering: {
    topic: string;
    /** The time when the topic's broker became unavailable, as a Unix timestamp in milliseconds. */
    since: number;
    /** The most recent failure. */
    error: DanubeError;
  }[];
}
