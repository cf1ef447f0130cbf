import type { DanubeError } from "../errors.ts";
import type { SubscriptionType } from "../protocol/subscription-type.ts";
import type { BrokerDiagnosis } from "../protocol/topic-admin.ts";
import type { Message } from "./message.ts";
import type { SubscribeOptions } from "./options.ts";

/** When reading ends. Without any of them it goes on until `stop()` or `close()`. */
export interface ReadOptions {
  /** After so many messages. */
  limit?: number | undefined;
  /** After so many milliseconds, as soon as no message is being handled. */
  forMs?: number | undefined;
  /** When it is aborted, as soon as no message is being handled. */
  signal?: AbortSignal | undefined;
}

/** What a batch is. */
export interface BatchOptions {
  /** Messages in a batch, at most. Default 100. */
  limit?: number | undefined;
  /** How long a batch is waited for after its first message, in milliseconds, at most. Default 1,000. */
  forMs?: number | undefined;
  /** Ends the batches when it is aborted. */
  signal?: AbortSignal | undefined;
}

/** What a handler has beside its message. */
export interface HandlerContext {
  /**
   * Aborts when `handlerTimeoutMs` or the timeout of `stop()` expires, shortly before that of `close()`, when another
   * consumer takes over the message, or when its task is cancelled.
   */
  readonly signal: AbortSignal;
  /**
   * Stores up to 64 KiB of bytes, text or JSON as `message.checkpoint` of the next attempt. If the broker cannot persist it, it is
   * kept in this process, with a warning. Rejects with `CANCELED` if the message is no longer this consumer's, or `signal` aborts.
   */
  readonly checkpoint: (value: unknown) => Promise<void>;
}

/** Handles a message. The message is acknowledged when what it gives resolves; what that is means nothing. */
export type Handler<T> = (message: Message<T>, context: HandlerContext) => unknown;

/** What {@link Subscription.run} is told. */
export interface RunOptions extends ReadOptions {
  /** How many messages are handled at once, at most. Default 1. */
  concurrency?: number | undefined;
  /**
   * What is handled one after the other: `"key"`: messages with the same key, and those without a key as if they had one in common.
   * `"partition"`: those of a partition. `"none"`: nothing. Default `"key"`.
   */
  order?: "key" | "partition" | "none" | undefined;
  /**
   * How often a message whose handler failed is handled again; only what has to stay in order behind it waits. Or a function of the error and
   * the number of the attempt, from 1, that gives the milliseconds until the next one, or `false`. Default 3.
   */
  retries?: number | ((error: unknown, attempt: number) => number | false) | undefined;
  /**
   * Time limit for one attempt, in milliseconds. When it expires, the handler's `signal` aborts, and the attempt fails with
   * `TIMEOUT`: the message is retried or dead-lettered. `run` does not wait for a handler that ignores the signal, so that
   * one may overlap the retry and later messages of its key. Default: none.
   */
  handlerTimeoutMs?: number | undefined;
}

/** What came of a `run`. */
export interface RunResult {
  /** Messages that were handled. */
  handled: number;
  /** Messages whose handler failed each time: set aside, or taken care of as the option `deadLetter` has it. */
  failed: number;
  /** Why it ended: as `ReadOptions` has it, or by `stop()` or `close()`. */
  reason: "limit" | "time" | "signal" | "stopped";
}

/** How reading is ended. */
export interface StopSubscriptionOptions {
  /** After so many milliseconds, the `signal` of handlers that are still running is aborted. Without it they may take as long as they like. */
  timeoutMs?: number | undefined;
}

/** How a subscription is closed. */
export interface CloseSubscriptionOptions {
  /** How long what is being handled may still take, in milliseconds. Default 20,000. */
  timeoutMs?: number | undefined;
}

/** What `status()` tells about a partition of a subscription, or about a topic without partitions. */
export interface SubscribedPartition {
  /** The topic, or the partition. */
  topic: string;
  /**
   * `"attached"`: messages come. `"standby"`: another consumer of the same name gets them. `"recovering"`: its broker is looked for.
   */
  state: "attached" | "standby" | "recovering";
  /** The broker's URL, while it is attached. */
  url: string | undefined;
  /** Messages that came and are not acknowledged. */
  unacknowledged: number;
  /** For how long the oldest of them has been here since the broker sent it last, in milliseconds. */
  oldestMs: number | undefined;
  /** The latest failure, while it is recovering. */
  error: DanubeError | undefined;
}

/** What `status()` tells about a subscription. */
export interface SubscriptionStatus {
  /** The topic. */
  topic: string;
  /** The subscription. */
  subscription: string;
  /** The consumer's name. */
  name: string;
  /** How it shares its messages. */
  type: SubscriptionType;
  /** Whether the streams of all partitions are open. */
  ready: boolean;
  /** Each partition, or the topic. */
  partitions: SubscribedPartition[];
  /** Messages that came, without copies. */
  received: number;
  /** Messages that were handled. */
  handled: number;
  /** Messages that could not be handled, and were taken care of as the option `deadLetter` has it. */
  deadLettered: number;
  /** Messages that `run` has set aside, each time that it did. */
  setAside: number;
  /** Messages of a non-reliable topic that came faster than they were read, and were dropped. */
  dropped: number;
  /** Messages that came, and were skipped since their time to live was over. */
  expired: number;
  /**
   * Messages that the broker has left out, as the warning `MESSAGES_MISSED` tells. Only exclusive and failover subscriptions see it, by the
   * offsets.
   */
  missed: number;
  /** Messages that their producer has sent twice, and the program got once: see the option `deduplicate` of `createProducer`. */
  duplicates: number;
}

/** Why a subscription gets nothing, or little. */
export interface Explanation {
  /** For people, each with its remedy. */
  reasons: string[];
  /** Each partition, or the topic. `broker` needs Danube 0.17 and the permission `ManageTopic`. */
  partitions: (SubscribedPartition & { broker: BrokerDiagnosis | undefined })[];
}

/**
 * A subscription of a topic. It is read by one loop, one `batches` or one `run` at a time. Every member is a closure and may be taken out of the
 * object.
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
   * The messages, one after the other. Each is acknowledged when the loop asks for the next one, and the last one when the loop ends by
   * `limit`, `forMs`, `signal` or `stop()`. A `break` or an error leaves the last one unacknowledged, and the next loop gets it first; call
   * `message.ack()` before `break` if it is handled.
   */
  readonly messages: (options?: ReadOptions) => AsyncIterableIterator<Message<T>>;
  /**
   * The same, in arrays: for writes of many at once. A batch ends before its `limit` when no more comes, since a broker sends only a few
   * messages (ten, by default) before it waits for an acknowledgement.
   */
  readonly batches: (options?: BatchOptions) => AsyncIterableIterator<Message<T>[]>;
  /**
   * The messages as a web stream, for `pipeTo`, and for `pipeline` of Node. Each is acknowledged when the destination has written it and the next one
   * is asked for. One that could not be written comes again.
   */
  readonly readable: (options?: ReadOptions) => ReadableStream<Message<T>>;
  /**
   * Calls `handler` for each message, and acknowledges it when that resolves. When it fails, it is called again, as `retries` has it, and in
   * the end the option `deadLetter` of `subscribe` decides. Without one the message is set aside: it stays unacknowledged, and comes again
   * after a restart. When too many are set aside for the broker to send more, `run` rejects with `HANDLER_FAILED`.
   */
  readonly run: (handler: Handler<T>, options?: RunOptions) => Promise<RunResult>;
  /**
   * Ends the reading: no further message is handed out, and a loop or `run` ends as soon as it is through with what it has. The next one reads again. If none
   * was reading, or it had already ended by `forMs` or `signal`, the next one ends at once. A key-shared subscription first hands out what was on its way to it, since no other consumer would get that, and is then over.
   * A shared one gives the messages that wait here to its other consumers.
   */
  readonly stop: {
    // The first form lets it be a listener, as in `process.once("SIGTERM", orders.stop)`.
    (): void;
    (options: StopSubscriptionOptions): void;
  };
  /** Resolves when the broker has answered all acknowledgements that were sent. Never rejects. */
  readonly flush: () => Promise<void>;
  /**
   * `stop()`, and waits until what is being handled is acknowledged. What is not, within the time, comes again. May be called from
   * inside a handler or a loop, whose own message it does not wait for. May be called again.
   */
  readonly close: (options?: CloseSubscriptionOptions) => Promise<void>;
  /** What is known at this moment. A copy. */
  readonly status: () => SubscriptionStatus;
  /** Why no message comes, by what the client sees and the brokers say within three seconds. Never rejects. */
  readonly explain: () => Promise<Explanation>;
  /** The topic, as it was given. */
  readonly topic: string;
  /** The subscription's name. */
  readonly subscription: string;
  /** The consumer's name, given or by default. */
  readonly name: string;
  /** `close()`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** `Danube.subscribe`, for the parts of a client that use it. */
export type Subscribe = <T = Uint8Array>(options: SubscribeOptions<T>) => Promise<Subscription<T>>;
