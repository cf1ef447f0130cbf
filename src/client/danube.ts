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
 * A client of one Danube cluster. Its functions do not use `this`, so you can destructure it.
 *
 * In browsers and edge runtimes the package's own name is publish-only, like `/web` and `/edge`: `subscribe`,
 * `createRequester`, `cancel`, `health` and `schemas` fail with `UNSUPPORTED`. Import `/web/full` for them.
 */
export interface Danube {
  /**
   * Creates a producer at the broker that owns the topic (TopicLookup, CreateProducer), and the topic if it does not
   * exist. It waits for brokers that are away, up to `createTimeoutMs`.
   *
   * Rejects with a {@link DanubeError}: `TIMEOUT` with the last failure as its `cause`, the broker's reason
   * (`NAMESPACE_NOT_FOUND`, `TOPIC_CONFLICT`, `DISPATCH_MISMATCH`, `PRODUCER_LIMIT`, …), or the registry's
   * (`SCHEMA_NOT_FOUND`, `SCHEMA_MISMATCH`, `SCHEMA_INCOMPATIBLE`). Wrong options are a `TypeError`.
   */
  createProducer<T>(options: ProducerOptions<T> & { schema: Schema<T, unknown> }): Promise<Producer<T>>;
  /** The same without a schema: `send` takes bytes and strings. */
  createProducer<T extends Payload | BinaryData = Payload | BinaryData>(
    options: ProducerOptions<T>,
  ): Promise<Producer<T>>;
  /**
   * Subscribes to a topic, and resolves when the streams of all its partitions are open. A new subscription begins with the next message that is
   * published, unless `from` says otherwise.
   *
   * Rejects with a {@link DanubeError}: `TOPIC_NOT_FOUND`, `EXCLUSIVE_CONSUMER`, `CONSUMER_LIMIT`, `PERMISSION_DENIED`, or `TIMEOUT` with
   * the last failure as its `cause`. Wrong options are `TypeError`.
   */
  subscribe<T = Uint8Array>(options: SubscribeOptions<T>): Promise<Subscription<T>>;
  /**
   * Prepares requests to a topic whose consumers answer by `message.reply`. Rejects as `createProducer` and `subscribe` do. A requester keeps the
   * process alive until it is closed.
   */
  createRequester<T = unknown, R = Uint8Array>(options: RequesterOptions<T, R>): Promise<Requester<T, R>>;
  /**
   * Gives a task up: brokers skip its messages in these reliable topics, for an hour, and the `signal` of handlers that have one is aborted within seconds.
   * Rejects with `UNSUPPORTED` before Danube 0.17.
   */
  cancel(options: CancelOptions): Promise<void>;
  /** The schema registry. */
  readonly schemas: Schemas;
  /**
   * Resolves when one of the `brokers` answers (HealthCheck). It asks each once. If none answers, it rejects with
   * `UNAVAILABLE`, `PROTOCOL` or `UNAUTHENTICATED`, and the reason of each.
   */
  ready(): Promise<void>;
  /**
   * Whether a service that uses this client is ready and alive, for the probes of an orchestrator. It answers at once, and asks the brokers in the
   * background for the next call.
   */
  health(options?: HealthOptions): Health;
  /** A copy of what the client knows at this moment. */
  status(): DanubeStatus;
  /**
   * Closes subscriptions, requesters, producers and connections, in that order. Idempotent. Rejects only with a
   * `TypeError`, for invalid options.
   */
  close(options?: CloseOptions): Promise<void>;
  /** `close()`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Options of `health`. */
export interface HealthOptions {
  /** A handler or loop that has had a message for so many milliseconds is stuck, and `live` is `false`. Default: it may take as long as it likes. */
  stuckAfterMs?: number | undefined;
}

/** The answer of `health`. */
export interface Health {
  /** Brokers answer, no message waits for one, and each subscription is read or stands by. No send or window has stalled. */
  ready: boolean;
  /** `false` where only a restart helps: the client is closed, a subscription or its `run` has failed for good, or a handler is stuck. Brokers that are away do not count. */
  live: boolean;
  /** For people: why it is not ready or not live, which subscriptions stand by, and all stalls. */
  reasons: string[];
}

/** What a client knows, as data. `JSON.stringify` writes bigints as strings. */
export interface DanubeStatus {
  /** `"closing"` from the call of `close()` on. */
  state: "open" | "closing" | "closed";
  /** The protocol of the brokers, see `ConnectOptions.protocol`: the newest, until a broker shows otherwise. */
  protocol: Generation;
  /** The connections that are open or being opened. */
  connections: ConnectionStatus[];
  /** The topics whose owners are known. */
  owners: { topic: string; url: string; brokerUrl: string }[];
  /** The producers that are not closed. */
  producers: ProducerStatus[];
  /** The subscriptions that are not closed. */
  subscriptions: SubscriptionStatus[];
  /** The producers and subscriptions that make no progress, or may have lost messages. Absent if there are none. */
  stalls?: Stall[];
  /** Since the client was made. */
  counters: {
    /** Lookups of a topic's owner; one may take several calls. */
    lookups: number;
    /** Transports made. */
    transports: number;
    /** Connections that failed after they had answered, and were replaced. */
    disconnected: number;
    /** Events `owner-found`. */
    ownersFound: number;
    /** Events `owner-lost`. */
    ownersLost: number;
    /** Calls that were repeated after a temporary failure. */
    retries: number;
    /** Events `recovered`. */
    recoveries: number;
    /** Messages that brokers have accepted. */
    messagesAcknowledged: bigint;
    /** Messages that were queued and then rejected. */
    messagesFailed: bigint;
  };
  /** The warnings, each once. */
  warnings: WarningEvent[];
  /** The newest 100 events, oldest first. */
  events: DanubeEvent[];
}
