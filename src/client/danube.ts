import type { ConnectionStatus } from "../cluster/connections/connection-pool.ts";
import type { SubscribeOptions } from "../consumer/options.ts";
import type { Subscription, SubscriptionStatus } from "../consumer/subscription.ts";
import type { DanubeError } from "../errors.ts";
import type { DanubeEvent, Stall, WarningEvent } from "../events.ts";
import type { Payload } from "../producer/message.ts";
import type { CloseOptions, ProducerOptions } from "../producer/options.ts";
import type { Producer, ProducerStatus } from "../producer/types.ts";
import type { Schemas } from "../registry/schemas.ts";
import type { CancelOptions } from "../requester/cancel.ts";
import type { Requester, RequesterOptions } from "../requester/types.ts";
import type { Schema } from "../schema/schema.ts";

/**
 * A client for one Danube cluster. Its methods do not use `this`, so they can be destructured.
 *
 * In Cloudflare Workers, the package root exports the full client. In browsers and other edge runtimes, it exports a
 * publish-only client. The `/web` and `/edge` entry points are also publish-only.
 *
 * In a publish-only client, `subscribe`, `createRequester`, `cancel`, `health` and `schemas` fail with `UNSUPPORTED`.
 * Import `/web/full` or `/edge/full` to use them.
 *
 * Every client calls the methods of a schema, a `telemetry` object and a `cacheIn` store on their object, and a
 * function that is itself an option, such as `token` or `route`, without `this`.
 */
export interface Danube {
  /**
   * Creates a producer for a topic. Also creates the topic if it does not exist. If brokers are unavailable, the client
   * retries for up to `createTimeoutMs`.
   *
   * Rejects with a `TypeError` if the options are invalid. Other failures reject with a {@link DanubeError}:
   *
   * - `TIMEOUT`. The error's `cause` is the last failure.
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
   * Creates a producer without a schema. The producer's `send` method accepts bytes and strings.
   *
   * @example
   * ```ts
   * const producer = await danube.createProducer({ topic: "/default/events" });
   * await producer.send("hello");
   * ```
   */
  createProducer<T extends Payload = Payload>(options: ProducerOptions<T>): Promise<Producer<T>>;
  /**
   * Subscribes to a topic. Resolves when a message stream is open for every partition. A new subscription starts at
   * the next published message, unless `from` is set.
   *
   * Unless the topic is known to be non-reliable, each connection or reconnection to a partition makes one more call to
   * check the permission, because a consumer that cannot read would block the topic.
   *
   * Rejects with a `TypeError` if the options are invalid. Other failures reject with a {@link DanubeError}. Common
   * codes are `TOPIC_NOT_FOUND`, `EXCLUSIVE_CONSUMER`, `CONSUMER_LIMIT`, `PERMISSION_DENIED` and `TIMEOUT`. The `cause`
   * of a `TIMEOUT` error is the last failure.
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
   * Create it once and reuse it, because the broker keeps memory for the name of every reply subscription until it
   * restarts. In Cloudflare Workers, keep it in a Durable Object.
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
   * already processing one of these messages, the handler's `signal` normally aborts within seconds. This client's
   * pending requests of the task reject with `CANCELED`.
   *
   * Rejects with `TOPIC_NOT_FOUND` if a topic does not exist.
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
   * Checks that at least one broker is reachable. Tries each URL in `brokers` at most once. Resolves as soon as a
   * health check succeeds.
   *
   * If all checks fail, rejects with a code such as `UNAVAILABLE`, `PROTOCOL` or `UNAUTHENTICATED`. The error message
   * lists the failure of each broker. Rejects with `UNSUPPORTED` if the broker that responds is too old for this client.
   *
   * @example
   * ```ts
   * const danube = connect("http://127.0.0.1:6650");
   * await danube.ready(); // Fail at startup if no broker is reachable.
   * ```
   */
  ready(): Promise<void>;
  /**
   * Returns the client's state for readiness and liveness probes. This method does not wait for the network. It starts
   * a broker check in the background, and later calls report the result. In a Cloudflare Worker, that check ends with
   * the request, so await {@link Danube.ready} first.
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
   * Closes subscriptions, requesters, producers and connections, in that order. Calling this method more than once is
   * safe. Drain an HTTP server first, because its active requests still need to publish.
   *
   * Rejects only if the options are invalid. In that case, the error is a `TypeError`.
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
   * Whether the client is ready for traffic. All of these conditions must hold:
   *
   * - The client is open, and a broker is responding.
   * - No message is waiting for an unavailable broker.
   * - Every subscription is connected to a responding broker, or on standby.
   * - No subscription has stopped or failed.
   * - No topic has left sends unacknowledged for 20 s.
   *
   * Slow handlers and delayed retries do not affect this value.
   */
  ready: boolean;
  /**
   * Whether the client can continue without a restart. Unavailable brokers do not affect this value. It is `false` in
   * these cases:
   *
   * - The client is closed.
   * - A subscription or its `run` call has failed permanently.
   * - A handler has exceeded `stuckAfterMs`.
   */
  live: boolean;
  /** Human-readable reasons why the client is not ready or not live. Also lists standby subscriptions and stalls. */
  reasons: string[];
}

/** A snapshot of a client's state. */
export interface DanubeStatus {
  /** Lifecycle state. Changes to `"closing"` as soon as `close()` is called. */
  state: "open" | "closing" | "closed";
  /** The connections that are open or being opened. */
  connections: ConnectionStatus[];
  /** The last known broker for each topic or partition. */
  owners: { topic: string; url: string; brokerUrl: string }[];
  /** Status of each open producer. */
  producers: ProducerStatus[];
  /** Status of each open subscription. */
  subscriptions: SubscriptionStatus[];
  /** Producers and subscriptions that are stalled or may have lost messages. */
  stalls: Stall[];
  /** Cumulative counters since the client was created. */
  counters: {
    /** Number of lookups to find a topic's broker. A single lookup may involve several broker calls. */
    lookups: number;
    /** Number of transports created. */
    transports: number;
    /** Number of established connections that failed and were replaced. */
    disconnected: number;
    /** Number of times the client discovered a topic's broker (`owner-found` events). */
    ownersFound: number;
    /** Number of times a topic's broker became unavailable or stopped serving the topic (`owner-lost` events). */
    ownersLost: number;
    /** Number of retries after transient failures. */
    retries: number;
    /** Number of times a topic became available again after a failure (`recovered` events). */
    recoveries: number;
    /** Number of messages acknowledged by brokers. */
    messagesAcknowledged: number;
    /** Number of messages that failed after being queued. */
    messagesFailed: number;
  };
  /** The distinct warnings emitted so far, oldest first. At most 100 are listed per code. */
  warnings: WarningEvent[];
  /** The 100 most recent events, oldest first. */
  events: DanubeEvent[];
}
