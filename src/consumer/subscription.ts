import type { DanubeError } from "../errors.ts";
import type { SubscriptionType } from "../protocol/subscription-type.ts";
import type { BrokerDiagnosis } from "../protocol/topic-admin.ts";
import type { Message } from "./message.ts";
import type { SubscribeOptions } from "./options.ts";

/** Conditions that end a loop or `run`. If none is set, consumption continues until `stop()` or `close()`. */
export interface ReadOptions {
  /** The maximum number of messages to consume. Default: unlimited. */
  limit?: number | undefined;
  /** How long to consume, in milliseconds. Messages already being handled may finish. Default: unlimited. */
  forMs?: number | undefined;
  /** Stops consuming when aborted. Messages already being handled may finish. */
  signal?: AbortSignal | undefined;
}

/** Options for {@link Subscription.batches}. */
export interface BatchOptions {
  /** The maximum number of messages per batch. Default: 100. */
  limit?: number | undefined;
  /** The maximum time to wait for a batch to fill after its first message, in milliseconds. Default: 1,000. */
  forMs?: number | undefined;
  /** Ends the iteration when aborted. */
  signal?: AbortSignal | undefined;
}

/** The context passed to a {@link Handler} as its second argument. */
export interface HandlerContext {
  /**
   * Aborts when `handlerTimeoutMs` or the `stop()` timeout expires, shortly before the `close()` timeout expires, when
   * another consumer takes over the message, or when the message's task is cancelled.
   */
  readonly signal: AbortSignal;
  /**
   * Saves progress, which the next attempt receives as `message.checkpoint`. Accepts bytes, a string or a
   * JSON-serializable value of up to 64 KiB. If the broker cannot persist the checkpoint, the client keeps it in memory
   * and emits a `CHECKPOINT_NOT_KEPT` warning.
   *
   * Rejects with `MESSAGE_TOO_LARGE` if the value exceeds the limit, and with `CANCELED` if `signal` aborts or this
   * consumer no longer owns the message.
   *
   * @example
   * ```ts
   * await jobs.run(async (message, { checkpoint }) => {
   *   for (let page = message.checkpoint?.json<number>() ?? 0; page < 100; page++) {
   *     await exportPage(page);
   *     await checkpoint(page + 1);
   *   }
   * });
   * ```
   */
  readonly checkpoint: (value: unknown) => Promise<void>;
}

/**
 * A message handler for {@link Subscription.run}. With automatic acknowledgement, the message is acknowledged when the
 * handler returns or its promise resolves. The return value is ignored.
 */
export type Handler<T> = (message: Message<T>, context: HandlerContext) => unknown;

/** Options for {@link Subscription.run}. */
export interface RunOptions extends ReadOptions {
  /** The maximum number of messages handled concurrently. Default: 1. */
  concurrency?: number | undefined;
  /**
   * Determines which messages are handled sequentially. Default: `"key"`.
   *
   * - `"key"`: messages with the same key in the same partition. All messages without a key count as one key.
   * - `"partition"`: messages in the same partition.
   * - `"none"`: no ordering.
   *
   * Messages queued behind a slow or failing one remain unacknowledged. A blocked key can therefore fill the broker's
   * delivery window and delay other keys.
   */
  order?: "key" | "partition" | "none" | undefined;
  /**
   * The number of retries after a handler fails, with exponential backoff. Alternatively, a function that receives the
   * error and the attempt number (starting at 1) and returns the delay in milliseconds, or `false` to stop retrying.
   * `SCHEMA_REJECTED` errors are never retried. Default: 3.
   *
   * A message that is waiting for a retry occupies a `concurrency` slot and delays the messages ordered behind it.
   */
  retries?: number | ((error: unknown, attempt: number) => number | false) | undefined;
  /**
   * The timeout for each attempt, in milliseconds. When it expires, the handler's `signal` aborts and the attempt fails
   * with `TIMEOUT`, like any other handler failure. `run` does not wait for a handler that ignores the signal, so that
   * handler may overlap with the retry and with later messages for the same key. Default: no timeout.
   */
  handlerTimeoutMs?: number | undefined;
}

/** The result of {@link Subscription.run}. */
export interface RunResult {
  /** Number of messages handled successfully. */
  handled: number;
  /** Number of messages that failed every attempt, including parked and dead-lettered messages. */
  failed: number;
  /**
   * Why the run ended: `"limit"`, `"time"` or `"signal"` if the `limit`, `forMs` or `signal` option ended it, and
   * `"stopped"` after a call to `stop()` or `close()`.
   */
  reason: "limit" | "time" | "signal" | "stopped";
}

/** Options for {@link Subscription.stop}. */
export interface StopSubscriptionOptions {
  /** The time after which the `signal` of running handlers is aborted, in milliseconds. Default: no timeout. */
  timeoutMs?: number | undefined;
}

/** Options for {@link Subscription.close}. */
export interface CloseSubscriptionOptions {
  /** The maximum time to wait for messages that are being handled, in milliseconds. Default: 20,000. */
  timeoutMs?: number | undefined;
}

/** The consumer status for one partition, or for a non-partitioned topic. */
export interface SubscribedPartition {
  /** The topic name, including the partition suffix if the topic is partitioned. */
  topic: string;
  /**
   * The consumer state:
   *
   * - `"attached"`: connected to the broker and able to receive messages.
   * - `"standby"`: another consumer with the same name is active.
   * - `"recovering"`: locating the broker and reconnecting.
   */
  state: "attached" | "standby" | "recovering";
  /** The broker URL, while the state is `"attached"`. */
  url: string | undefined;
  /** Number of messages received but not yet acknowledged. */
  unacknowledged: number;
  /** Time since the oldest unacknowledged message was last delivered, in milliseconds. Reliable topics only. */
  oldestMs: number | undefined;
  /** The most recent error, while the consumer is reconnecting. */
  error: DanubeError | undefined;
}

/** A snapshot of a subscription's state and counters, returned by {@link Subscription.status}. */
export interface SubscriptionStatus {
  /** The topic name. */
  topic: string;
  /** The subscription name. */
  subscription: string;
  /** The consumer name. */
  name: string;
  /** The subscription type. */
  type: SubscriptionType;
  /** Whether every consumed partition is in the `"attached"` state. */
  ready: boolean;
  /** The status of each consumed partition. A non-partitioned topic has one entry. */
  partitions: SubscribedPartition[];
  /** Number of messages received, excluding discarded duplicates and redeliveries. */
  received: number;
  /** Number of messages handled successfully. */
  handled: number;
  /** Number of dead-lettered messages. See {@link SubscribeOptions.deadLetter}. */
  deadLettered: number;
  /** Number of times `run` parked a message that failed every attempt. */
  setAside: number;
  /** Number of messages from a non-reliable topic that were dropped because the receive buffer was full. */
  dropped: number;
  /** Number of received messages that were skipped because their time to live had expired. */
  expired: number;
  /**
   * Number of messages that the broker skipped, as reported by the `MESSAGES_MISSED` warning. Skipped messages are
   * detected from offset gaps, so only exclusive and failover subscriptions count them.
   */
  missed: number;
  /** Number of duplicates discarded. See the `deduplicate` option of `createProducer`. */
  duplicates: number;
}

/** A diagnosis of why a subscription receives few or no messages, returned by {@link Subscription.explain}. */
export interface Explanation {
  /** Human-readable causes, with suggested fixes. */
  reasons: string[];
  /**
   * The status of each partition, including the broker's diagnosis. The diagnosis requires Danube 0.17 or later and the
   * `ManageTopic` permission.
   */
  partitions: (SubscribedPartition & { broker: BrokerDiagnosis | undefined })[];
}

/**
 * A subscription to a topic. Only one loop or `run` call can consume it at a time. Its methods do not use `this`, so
 * you can destructure them.
 *
 * Delivery from reliable topics is at least once, so message processing should be idempotent. Brokers do not store or
 * redeliver the messages of non-reliable topics.
 *
 * @example
 * ```ts
 * const orders = await danube.subscribe({ topic: "/default/orders", subscription: "billing" });
 * for await (const message of orders) {
 *   await bill(message.payload);
 * }
 * ```
 */
export interface Subscription<T = Uint8Array> extends AsyncIterable<Message<T>> {
  /**
   * Returns an async iterator over the messages. With automatic acknowledgement, each message is acknowledged when the
   * loop requests the next one. The last message is acknowledged if the loop ends because of `limit`, `forMs`, `signal`
   * or `stop()`.
   *
   * A `break` or an exception leaves the current message unacknowledged, and the next loop receives it first. If you
   * have handled the message, call `message.ack()` before `break`.
   *
   * @example
   * ```ts
   * for await (const message of orders.messages({ limit: 10 })) {
   *   console.log(message.text());
   * }
   * ```
   */
  readonly messages: (options?: ReadOptions) => AsyncIterableIterator<Message<T>>;
  /**
   * Returns an async iterator over batches of messages, for bulk writes. Batches are acknowledged as in
   * {@link Subscription.messages}. A batch is often smaller than `limit`, because it ends when no more messages arrive,
   * and brokers limit the number of unacknowledged messages (10 by default).
   *
   * @example
   * ```ts
   * for await (const batch of orders.batches({ limit: 50 })) {
   *   await insertAll(batch.map((message) => message.payload));
   * }
   * ```
   */
  readonly batches: (options?: BatchOptions) => AsyncIterableIterator<Message<T>[]>;
  /**
   * Returns the messages as a web `ReadableStream`, for use with `pipeTo` or Node's `pipeline`. With automatic
   * acknowledgement, each message is acknowledged after the destination has written it and requests the next one. A
   * message whose write fails is redelivered.
   *
   * @example
   * ```ts
   * await orders.readable().pipeTo(new WritableStream({ write: (message) => bill(message.payload) }));
   * ```
   */
  readonly readable: (options?: ReadOptions) => ReadableStream<Message<T>>;
  /**
   * Calls `handler` for each message. With automatic acknowledgement, the message is acknowledged when the handler
   * resolves. A failed message is retried according to {@link RunOptions.retries}, then passed to {@link
   * SubscribeOptions.deadLetter}. Without that option, the message is parked: it stays unacknowledged until the next
   * `run` or a restart. A failed message that was sent with `request()` is acknowledged instead of parked.
   *
   * Rejects with `HANDLER_FAILED` when parked messages fill half of a partition's delivery window. If the subscription
   * fails permanently, rejects with the error that caused the failure.
   *
   * @example
   * ```ts
   * await orders.run((message) => bill(message.payload), { concurrency: 8 });
   * ```
   */
  readonly run: (handler: Handler<T>, options?: RunOptions) => Promise<RunResult>;
  /**
   * Stops consuming. The active loop or `run` receives no more messages and ends after it finishes its current
   * messages. Starting another loop or `run` resumes consumption. If no loop or `run` was active, or it had already
   * ended because of `forMs` or `signal`, the next loop or `run` ends immediately.
   *
   * A shared subscription releases its queued messages to other consumers. A key-shared subscription first delivers the
   * messages already assigned to this consumer, because no other consumer would receive them. A stopped key-shared
   * subscription cannot be resumed.
   *
   * @example
   * ```ts
   * process.once("SIGTERM", orders.stop);
   * await orders.run((message) => bill(message.payload));
   * ```
   */
  readonly stop: {
    // The first overload allows use as an event listener, as in `process.once("SIGTERM", orders.stop)`.
    (): void;
    (options: StopSubscriptionOptions): void;
  };
  /** Resolves when all acknowledgements sent so far have completed or failed. Never rejects. */
  readonly flush: () => Promise<void>;
  /**
   * Stops consuming, waits for the messages being handled to be acknowledged, and disconnects the consumer. Messages
   * still unacknowledged after the timeout are left for the broker to redeliver. Idempotent.
   *
   * When called from a handler or a loop, `close()` does not wait for the message that the caller is processing.
   * Detecting the caller requires `AsyncLocalStorage`. In browsers, and in loops on Workers or Bun 1.3.14, `close()`
   * waits until the timeout instead.
   *
   * @example
   * ```ts
   * await orders.close({ timeoutMs: 5_000 });
   * ```
   */
  readonly close: (options?: CloseSubscriptionOptions) => Promise<void>;
  /** Returns a snapshot of the subscription's state and counters. */
  readonly status: () => SubscriptionStatus;
  /**
   * Diagnoses why no messages are arriving, using the client's state and the brokers' responses. Waits up to three
   * seconds for the brokers. Never rejects.
   *
   * @example
   * ```ts
   * const { reasons } = await orders.explain();
   * console.log(reasons.join("\n"));
   * ```
   */
  readonly explain: () => Promise<Explanation>;
  /** The topic name passed to `subscribe`. */
  readonly topic: string;
  /** The subscription name. */
  readonly subscription: string;
  /** The consumer name: the `name` option or its default. */
  readonly name: string;
  /** Calls {@link Subscription.close}. Supports `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** The signature of `Danube.subscribe`, for internal components that open subscriptions. */
export type Subscribe = <T = Uint8Array>(options: SubscribeOptions<T>) => Promise<Subscription<T>>;
