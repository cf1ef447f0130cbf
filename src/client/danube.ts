import type { ConnectionStatus } from "../cluster/connection-pool.ts";
import type { SubscribeOptions } from "../consumer/options.ts";
import type { Subscription, SubscriptionStatus } from "../consumer/subscription.ts";
import type { DanubeError } from "../errors.ts";
import type { DanubeEvent, Stall, WarningEvent } from "../events.ts";
import type { Payload } from "../producer/message.ts";
import type { CloseOptions, ProducerOptions } from "../producer/options.ts";
import type { Producer, ProducerStatus } from "../producer/producer.ts";
import type { Schemas } from "../registry/schemas.ts";
import type { BinaryData } from "../schema/plain.ts";
import type { Schema } from "../schema/schema.ts";
import type { CancelOptions } from "../tasks/cancel.ts";
import type { Requester, RequesterOptions } from "../tasks/requester.ts";
import type { Generation } from "../wire/generation.ts";

/**
 * A client for one Danube cluster. Its methods do not use `this`, so they can be destructured.
 *
 * In browsers and edge runtimes, the package root is publish-only, like `/web` and `/edge`: `subscribe`,
 * `createRequester`, `cancel`, `health` and `schemas` fail with `UNSUPPORTED`. Import `/web/full` to use them. In
 * Cloudflare Workers, the package root is the full client.
 */
export interface Danube {
  /**
   * Creates a producer on the broker that owns the topic, creating the topic if it does not exist. Retries for up to
   * `createTimeoutMs` while brokers are unavailable.
   *
   * Rejects with a `TypeError` for invalid options, or with a {@link DanubeError}:
   *
   * - `TIMEOUT`, with the last failure as its `cause`.
   * - A broker error, such as `NAMESPACE_NOT_FOUND`, `TOPIC_CONFLICT`, `DISPATCH_MISMATCH` or `PRODUCER_LIMIT`.
   * - A schema registry error: `SCHEMA_NOT_FOUND`, `SCHEMA_MISMATCH` or `SCHEMA_INCOMPATIBLE`.
   *
   * @example
   * ```ts
   * const producer = await danube.createProducer({ topic: "/default/orders", schema: json<Order>("orders") });
   * await producer.send({ id: 17 });
   * ```
   */
  createProducer<T>(options: ProducerOptions<T> & { schema: Schema<T, unknown> }): Promise<Producer<T>>;
  /**
   * Creates a producer without a schema. Its `send` accepts bytes and strings.
   *
   * @example
   * ```ts
   * const producer = await danube.createProducer({ topic: "/default/events" });
   * await producer.send("hello");
   * ```
   */
  createProducer<T extends Payload | BinaryData = Payload | BinaryData>(
    options: ProducerOptions<T>,
  ): Promise<Producer<T>>;
  /**
   * Subscribes to a topic, and resolves when the streams of all its partitions are open. A new subscription starts at
   * the next published message, unless `from` is set.
   *
   * Rejects with a `TypeError` for invalid options, or with a {@link DanubeError} such as `TOPIC_NOT_FOUND`,
   * `EXCLUSIVE_CONSUMER`, `CONSUMER_LIMIT`, `PERMISSION_DENIED`, or `TIMEOUT` with the last failure as its `cause`.
   *
   * @example
   * ```ts
   * const orders = await danube.subscribe({ topic: "/default/orders", subscription: "billing" });
   * for await (const message of orders) {
   *   console.log(message.text());
   * }
   * ```
   */
  subscribe<T = Uint8Array>(options: SubscribeOptions<T>): Promise<Subscription<T>>;
  /**
   * Creates a requester for request/reply messaging. Consumers of the topic respond with `message.reply`. A requester
   * keeps the process alive until it is closed.
   *
   * Rejects with the same errors as `createProducer` and `subscribe`.
   *
   * @example
   * ```ts
   * await using prices = await danube.createRequester({ topic: "/default/prices" });
   * const reply = await prices.request("tea");
   * console.log(reply.text());
   * ```
   */
  createRequester<T = unknown, R = Uint8Array>(options: RequesterOptions<T, R>): Promise<Requester<T, R>>;
  /**
   * Cancels a task. For the next hour, brokers skip the task's messages in the given reliable topics. If a handler is
   * already processing a message of the task, the handler's `signal` normally aborts within seconds. The client emits
   * the `CANCEL_UNCONFIRMED` warning if the abort may be delayed.
   *
   * Rejects with `UNSUPPORTED` on Danube 0.16 and earlier, and with `TOPIC_NOT_FOUND` if a topic does not exist.
   *
   * @example
   * ```ts
   * await producer.send("summarize", { task: "job-17" });
   * await danube.cancel({ topics: ["/default/jobs"], task: "job-17" });
   * ```
   */
  cancel(options: CancelOptions): Promise<void>;
  /** The schema registry API. */
  readonly schemas: Schemas;
  /**
   * Checks that a broker is reachable. Tries each URL in `brokers` at most once, and resolves on the first successful
   * health check. Otherwise rejects with a code such as `UNAVAILABLE`, `PROTOCOL` or `UNAUTHENTICATED`, and a message
   * that lists the failure of each broker.
   *
   * @example
   * ```ts
   * const danube = connect("http://127.0.0.1:6650");
   * await danube.ready(); // Fail at startup if no broker is reachable.
   * ```
   */
  ready(): Promise<void>;
  /**
   * Returns the client's state for readiness and liveness probes. Returns immediately, and starts a background broker
   * check whose result is used by the next call.
   *
   * @example
   * ```ts
   * const health = danube.health({ stuckAfterMs: 300_000 });
   * return Response.json(health, { status: health.ready ? 200 : 503 });
   * ```
   */
  health(options?: HealthOptions): Health;
  /**
   * Returns a snapshot of the client's connections, producers, subscriptions, counters and recent events.
   *
   * @example
   * ```ts
   * console.log(danube.status().counters.messagesAcknowledged);
   * ```
   */
  status(): DanubeStatus;
  /**
   * Closes subscriptions, requesters, producers and connections, in that order. Idempotent. Rejects only with a
   * `TypeError`, for invalid options.
   *
   * @example
   * ```ts
   * process.once("SIGTERM", () => danube.close({ timeoutMs: 10_000 }));
   * ```
   */
  close(options?: CloseOptions): Promise<void>;
  /** Calls `close()` at the end of an `await using` scope. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Options for {@link Danube.health}. */
export interface HealthOptions {
  /**
   * Maximum time in milliseconds that a handler or `for await` loop may spend on one message. If this time is exceeded,
   * the health check reports `live: false`. Default: no limit.
   */
  stuckAfterMs?: number | undefined;
}

/** The result of {@link Danube.health}. */
export interface Health {
  /**
   * Whether the client is ready: brokers respond, no message is waiting for a broker, every subscription is being read
   * or is on standby, and no producer or delivery window has stalled.
   */
  ready: boolean;
  /**
   * `false` if a restart is required: the client is closed, a subscription or its `run` has failed permanently, or a
   * handler is stuck. Unavailable brokers do not affect liveness.
   */
  live: boolean;
  /** Human-readable reasons why the client is not ready or not live. Also lists standby subscriptions and stalls. */
  reasons: string[];
}

/** A snapshot of a client's state. `JSON.stringify` serializes its bigints as strings. */
export interface DanubeStatus {
  /** Lifecycle state. Changes to `"closing"` as soon as `close()` is called. */
  state: "open" | "closing" | "closed";
  /**
   * The configured or detected protocol version. Defaults to the newest version until another version is detected. See
   * `ConnectOptions.protocol`.
   */
  protocol: Generation;
  /** The connections that are open or being opened. */
  connections: ConnectionStatus[];
  /** The broker that owns each topic or partition, as far as the client knows. */
  owners: { topic: string; url: string; brokerUrl: string }[];
  /** Status of each open producer. */
  producers: ProducerStatus[];
  /** Status of each open subscription. */
  subscriptions: SubscriptionStatus[];
  /** Producers and subscriptions that are stalled or may have lost messages. Omitted if there are none. */
  stalls?: Stall[];
  /** Cumulative counters since the client was created. */
  counters: {
    /** Number of topic owner lookups. A single lookup may involve several broker calls. */
    lookups: number;
    /** Number of transports created. */
    transports: number;
    /** Number of established connections that failed and were replaced. */
    disconnected: number;
    /** Number of `owner-found` events. */
    ownersFound: number;
    /** Number of `owner-lost` events. */
    ownersLost: number;
    /** Number of retries after transient failures. */
    retries: number;
    /** Number of `recovered` events. */
    recoveries: number;
    /** Number of messages acknowledged by brokers. */
    messagesAcknowledged: bigint;
    /** Number of messages that failed after being queued. */
    messagesFailed: bigint;
  };
  /** The distinct warnings emitted so far. For recurring warnings, only the most recent warning per code is listed. */
  warnings: WarningEvent[];
  /** The 100 most recent events, oldest first. */
  events: DanubeEvent[];
}
