import type { BinaryData } from "../schema/plain.ts";
import type { AdminRpc } from "./admin/rpc.ts";
import type { BrokerGeneration } from "./generations.ts";

/** Options for {@link startBroker}. By default, the broker emulates Danube 0.15.1. */
export interface BrokerOptions {
  /**
   * Danube version to emulate: `"0.4"` (0.4.0), `"0.5"` (0.5.2), `"0.6"` (0.6.0), `"0.7"` (0.7.2), `"0.15"` (0.15.1,
   * the default), `"0.17"` or `"0.19"`. Request formats, available RPCs and error messages match the selected version.
   * When a version before 0.15 is selected, all other behavior matches 0.15.1. The retention settings of Danube 0.4 are
   * reported by `topics()` but have no effect.
   */
  generation?: BrokerGeneration | undefined;
  /**
   * Number of brokers, from 1 to 100. Default 1. Multiple brokers form a cluster. A single broker runs in standalone
   * mode, except when emulating versions before 0.14.
   */
  brokers?: number | undefined;
  /**
   * Deployment mode. With `"standalone"`, new topics are served immediately, but Danube versions before 0.18 stop
   * serving them after a restart. With `"cluster"`, each new topic is assigned to a broker, and the topics of a failed
   * broker are reassigned. Defaults to `"standalone"` for a single broker and to `"cluster"` for multiple brokers.
   * Danube versions before 0.14 support only `"cluster"`.
   */
  mode?: "standalone" | "cluster" | undefined;
  /** Port of the first broker. Additional brokers use consecutive ports. Default 0, which selects free ports. */
  port?: number | undefined;
  /**
   * Admin API port of the first broker. Additional brokers use consecutive ports. Default 0, which selects free ports.
   * Danube 0.17 or later serves the admin API on the client port, and opens a separate port only if this option is set.
   */
  adminPort?: number | undefined;
  /**
   * IP address or host name to listen on. Default `127.0.0.1`. With `0.0.0.0` or `::`, the broker URLs use the loopback
   * address.
   */
  host?: string | undefined;
  /** Host name or IP address that the brokers advertise to clients. Defaults to the host in the broker URLs. */
  advertisedHost?: string | undefined;
  /**
   * Rejects a producer that would share a topic with an exclusive producer. Default `false`, because Danube 0.15.1 and
   * earlier do not enforce exclusive access.
   */
  enforceExclusive?: boolean | undefined;
  /**
   * Starts a proxy that emulates Danube's Envoy setup. Clients reach the brokers only through the proxy, which routes
   * by the `x-danube-broker-url` header. Default `false`.
   */
  proxy?: boolean | undefined;
  /**
   * URL of an external proxy, such as Envoy. Equivalent to the broker's `--connect-url` flag. The brokers direct
   * clients to this URL, and clients select a broker with the `x-danube-broker-url` header. The brokers also remain
   * directly reachable. As with real brokers, `host:port` is advertised as `http://host:port`.
   */
  connectUrl?: string | undefined;
  /**
   * Also serves gRPC-Web at {@link EmbeddedBroker.webUrl}, so that browsers and edge runtimes can connect without
   * Envoy. Default `false`. Requires generation `"0.15"` or later.
   */
  web?: boolean | WebOptions | undefined;
  /** Namespaces to create in addition to `default` and `system`. */
  namespaces?: readonly string[] | undefined;
  /** Whether creating a producer also creates its topic if the topic does not exist. Default `true`. */
  autoCreateTopics?: boolean | undefined;
  /** Maximum number of producers per topic. Default 0 (unlimited). */
  maxProducersPerTopic?: number | undefined;
  /**
   * Maximum number of subscriptions per topic. Default 0 (unlimited). Once the limit is reached, the broker also
   * rejects new consumers of existing subscriptions.
   */
  maxSubscriptionsPerTopic?: number | undefined;
  /** Maximum number of consumers per topic, including disconnected ones. Default 0 (unlimited). */
  maxConsumersPerTopic?: number | undefined;
  /** Maximum number of consumers per subscription, including disconnected ones. Default 0 (unlimited). */
  maxConsumersPerSubscription?: number | undefined;
  /**
   * Maximum number of unacknowledged messages per reliable subscription, from 1 to 10,000. Equivalent to the broker's
   * `dispatch.max_unacked_messages` setting. Default 10.
   */
  maxUnackedMessages?: number | undefined;
  /**
   * Time in milliseconds after which an unacknowledged message is redelivered. Default 30,000, as on real brokers. The
   * backoff between redeliveries scales with this value.
   */
  redeliveryMs?: number | undefined;
  /**
   * Known broker bugs to emulate: a list of {@link BrokerFault} names, or a Danube version to enable the bugs of that
   * version. By default, messages are delivered as described in the Danube documentation.
   */
  faults?: "0.15.1" | "0.17" | "0.19" | readonly BrokerFault[] | undefined;
  /**
   * Maximum payload size in bytes, enforced as a namespace policy. Default 0, which disables the policy. The gRPC
   * message size limit of 4,194,304 bytes always applies.
   */
  maxMessageSize?: number | undefined;
  /** Enables TLS with a PEM-encoded certificate and key. If `ca` is set, clients must present a certificate (mTLS). */
  tls?: { cert: string; key: string; ca?: string | undefined } | undefined;
  /**
   * Accepted bearer tokens. Danube 0.10 and earlier expect the token without the `Bearer` prefix. Authentication is
   * disabled unless `tokens` or `apiKeys` is set.
   */
  tokens?: readonly string[] | undefined;
  /** API keys that the Authenticate RPC accepts. Supported only when emulating Danube 0.10 and earlier. */
  apiKeys?: readonly string[] | undefined;
  /**
   * Delay in milliseconds before the topics of a failed broker are reassigned. Default 1,000. Real clusters take 32 to
   * 40 seconds.
   */
  failoverMs?: number | undefined;
  /** Time in milliseconds that a broker takes to load an assigned topic. Default 50. Real brokers take up to 500 ms. */
  loadMs?: number | undefined;
}

/** Settings for {@link BrokerOptions.web}. */
export interface WebOptions {
  /** Port for gRPC-Web. Default 0, which selects a free port. */
  port?: number | undefined;
  /**
   * Origins allowed by CORS, such as `"https://app.example.com"`. Defaults to `localhost` and loopback addresses on
   * any port.
   */
  origins?: readonly string[] | undefined;
}

/**
 * A known Danube bug that loses, delays or stalls messages. The versions known to be affected are shown in parentheses.
 * If no versions are shown, the bug affects all versions.
 *
 * - `"unread-stream-blocks-topic"` (0.15 and earlier): a consumer that subscribes to a reliable topic but does not open
 *   or read its stream blocks the topic. Producers stop receiving responses after 37 messages, or after 133 messages if
 *   the subscription is key-shared.
 * - `"unread-stream-blocks-subscription"` (0.16 or later): a consumer that does not read its stream blocks delivery to
 *   the subscription's other consumers, and eventually also blocks their RPCs.
 * - `"sixth-delivery-stops-subscription"`: if the sixth delivery of a message is nacked or times out, the subscription
 *   stops delivering messages. A key-shared subscription stops delivering only the messages with the same key.
 * - `"lag-is-lost"` (0.16 and earlier): a subscription that lags by more than 256 messages receives only the newest
 *   256. The skipped messages are delivered after the topic is moved, as on brokers with shared storage.
 * - `"lag-stops-subscription"` (0.17): a subscription that lags by more than 256 messages receives the next 256, then
 *   stalls until the topic is moved.
 * - `"redelivery-waits-for-publish"`: if the newest message is acknowledged before an older one, deliveries stop and
 *   acknowledgements have no effect until the next message is published.
 * - `"resumed-subscription-stops"` (0.17 and earlier): a subscription that resumes after a topic move stalls once
 *   several messages are published concurrently. The next move restores delivery.
 * - `"moved-stream-stays-open"`: consumer streams stay open when their topic is moved, but deliver no more messages.
 * - `"killed-broker-loses-log"` (0.17 and earlier): a killed broker loses the messages of its topics, and offsets
 *   restart at 0.
 * - `"standby-never-takes-over"` (0.18 and earlier): when the active consumer of a failover subscription dies, the
 *   standby consumers receive no messages.
 * - `"cursor-is-stored-late"` (0.17 and earlier): a cursor is persisted only when it advances, and at most every 10 s.
 *   After the broker is killed, the subscription resumes at the persisted cursor, or at the next message if no cursor
 *   was persisted. If `"killed-broker-loses-log"` is also enabled, the subscription receives nothing until the new log
 *   reaches that cursor. If `"unread-stream-blocks-topic"` is enabled as well, the topic is blocked during that time.
 * - `"new-subscription-waits-for-publish"` (0.17 and earlier): a subscription that starts at the end of a non-empty
 *   topic processes no consumer RPCs until the next message is published. A blocked RPC also delays Subscribe.
 * - `"replay-drops-key-and-schema"` (0.17 or later): replayed dead letters lose their key and schema ID.
 *
 * The following bugs are always enabled when emulating Danube 0.15 and earlier. For later versions, list them
 * explicitly:
 *
 * - `"ack-timeout-is-fixed"` (0.16 and earlier): a consumer cannot extend the acknowledgement timeout of a message.
 * - `"replay-goes-to-first-stream"` (0.16 and earlier): unacknowledged messages are redelivered only on the first
 *   stream opened after a Subscribe.
 * - `"subscribe-counts-as-connected"` (0.16 and earlier): a subscribed consumer counts as connected even if it never
 *   opens its stream.
 *
 * The following bugs are enabled only if they are listed explicitly:
 *
 * - `"key-shared-name-expires"` (0.17 and earlier): a key-shared consumer that was disconnected for 3 s receives no
 *   more messages under the same name.
 * - `"key-shared-loses-messages"` (0.18 and earlier): the unacknowledged messages of a disconnected key-shared consumer
 *   are not redelivered to other consumers.
 * - `"cold-reads-give-up"` (0.17 or later): the first admin API read at any offset except the newest returns nothing,
 *   as happens with slow object storage. As a result, a peek returns no messages, a time range is incomplete, and a
 *   seek by time moves to the end of the topic.
 */
export type BrokerFault =
  | "unread-stream-blocks-topic"
  | "unread-stream-blocks-subscription"
  | "sixth-delivery-stops-subscription"
  | "lag-is-lost"
  | "lag-stops-subscription"
  | "redelivery-waits-for-publish"
  | "resumed-subscription-stops"
  | "moved-stream-stays-open"
  | "killed-broker-loses-log"
  | "standby-never-takes-over"
  | "ack-timeout-is-fixed"
  | "replay-goes-to-first-stream"
  | "subscribe-counts-as-connected"
  | "key-shared-name-expires"
  | "key-shared-loses-messages"
  | "cursor-is-stored-late"
  | "new-subscription-waits-for-publish"
  | "replay-drops-key-and-schema"
  | "cold-reads-give-up";

/**
 * Name of a broker RPC. `"GetSchema"` refers to the schema registry RPC or, before Danube 0.6, to the RPC that returns
 * a topic's schema.
 */
export type Rpc =
  | "TopicLookup"
  | "TopicPartitions"
  | "Authenticate"
  | "CreateProducer"
  | "SendMessage"
  | "HealthCheck"
  | "Subscribe"
  | "ReceiveMessages"
  | "Ack"
  | "Nack"
  | "ExtendVisibility"
  | "ReportProgress"
  | "CancelTaskTree"
  | "RegisterSchema"
  | "GetSchema"
  | "GetLatestSchema"
  | "ListVersions"
  | "CheckCompatibility"
  | "DeleteSchemaVersion"
  | "SetCompatibilityMode"
  | "ConfigureTopicSchema"
  | "UpdateTopicValidationPolicy"
  | "GetTopicSchemaConfig"
  | "ListSubjects"
  | AdminRpc;

/** A fault to inject with {@link EmbeddedBroker.fault}. */
export interface Fault {
  /** The RPC to inject the fault into. */
  rpc: Rpc;
  /** Number of calls to affect. Default 1. */
  times?: number | undefined;
  /** Index of the broker to affect. Defaults to all brokers. */
  broker?: number | undefined;
  /** Delay in milliseconds before the call is handled. */
  delayMs?: number | undefined;
  /** Fails the call with this numeric gRPC status code (for example, 14 for UNAVAILABLE) instead of executing it. */
  code?: number | undefined;
  /** The gRPC status message to send with `code`. */
  message?: string | undefined;
  /**
   * Drops the client's connection, either before the call is executed (`"request"`) or after it is executed but before
   * the response is sent (`"response"`).
   */
  drop?: "request" | "response" | undefined;
}

/** A message that the broker accepted. */
export interface AcceptedMessage {
  /** Name of the topic or partition. */
  topic: string;
  /** The raw payload bytes. */
  payload: Uint8Array;
  /** The payload decoded as UTF-8. */
  text: string;
  /** The message attributes. */
  attributes: Record<string, string>;
  /** The routing key, if any. */
  key: string | undefined;
  /** Name of the producer that sent the message. */
  producer: string;
  /** Request ID, from a counter maintained by the producer. */
  requestId: bigint;
  /** Publish time according to the producer's clock, in milliseconds since the Unix epoch. */
  publishTime: bigint;
  /** ID of the schema subject, if the producer has a schema. */
  schemaId: bigint | undefined;
  /** Schema version, if the producer has a schema. */
  schemaVersion: number | undefined;
  /** Index of the broker that accepted the message. */
  broker: number;
}

/** Retention settings of a reliable topic in Danube 0.4. The embedded broker reports them but does not apply them. */
export interface TopicRetention {
  /** Size of a log segment, in MiB. */
  segmentSizeMb: number;
  /** When a segment may be deleted: after all subscriptions have acknowledged it, or after it expires. */
  retention: "until-acknowledged" | "until-expired";
  /** Age in seconds at which a segment expires. */
  retentionSeconds: number;
}

/** The state of a topic, as returned by {@link EmbeddedBroker.topics}. */
export interface TopicState {
  /** Name of the topic or partition. */
  topic: string;
  /** Dispatch strategy, fixed when the topic is created. */
  dispatch: "reliable" | "non-reliable";
  /**
   * The schema that the topic was created with. Set only for Danube versions before 0.6, which store a schema with each
   * topic.
   */
  schema?: { name: string; type: "bytes" | "string" | "int64" | "json"; definition: string } | undefined;
  /** Retention settings requested by the producer that created the topic. Set only for Danube 0.4. */
  retention?: TopicRetention | undefined;
  /** Index of the broker that the topic is assigned to, or `undefined` if it is unassigned. */
  owner: number | undefined;
  /**
   * Indexes of the brokers that serve the topic. May include a broker that wrongly considers itself the topic's owner.
   */
  servedBy: number[];
  /** The topic's registered producers, each with the index of its broker. */
  producers: { name: string; access: "shared" | "exclusive"; broker: number }[];
}

/** Options for {@link EmbeddedBroker.createTopic}. */
export interface NewTopicOptions {
  /** Dispatch strategy. Default `"reliable"`, which retains messages until they are acknowledged. */
  dispatch?: "reliable" | "non-reliable" | undefined;
  /** Number of partitions. By default, the topic is not partitioned. */
  partitions?: number | undefined;
  /**
   * The topic's purpose, which determines its dispatch strategy and failure policy. With `"event_stream"` and
   * `"task_queue"`, failed messages are dead-lettered to the topic `<name>-dlq`. Requires Danube 0.17 or later, and
   * cannot be combined with `dispatch`.
   */
  intent?: "realtime" | "event_stream" | "task_queue" | "audit_log" | undefined;
}

/** Options for {@link EmbeddedBroker.publish}. */
export interface PublishOptions {
  /** The routing key. */
  key?: string | undefined;
  /** The message attributes. */
  attributes?: Readonly<Record<string, string>> | undefined;
  /** Producer name to set on the message. Default `"test"`. */
  producer?: string | undefined;
  /** ID of the schema subject to set on the message. */
  schemaId?: bigint | undefined;
  /** Schema version to set on the message. */
  schemaVersion?: number | undefined;
}

/** A running embedded broker or cluster. */
export interface EmbeddedBroker {
  /** URLs for clients to connect to: one per broker, or only the proxy's URL if the `proxy` option is set. */
  readonly urls: string[];
  /**
   * URL of the first broker's admin API, for use with `connectAdmin()`. For Danube 0.17 or later, this is the broker's
   * client URL unless the `adminPort` option is set.
   */
  readonly adminUrl: string;
  /**
   * gRPC-Web URL for browsers, edge runtimes and clients that use `transport: "fetch"`. `undefined` unless the `web`
   * option is set.
   */
  readonly webUrl: string | undefined;
  /**
   * Returns the messages accepted for a topic or partition, oldest first. Only the newest 100,000 messages are
   * returned.
   *
   * @example
   * ```ts
   * const texts = broker.messages("/default/orders").map(({ text }) => text);
   * ```
   */
  messages(topic: string): AcceptedMessage[];
  /** Returns the state of every topic in the cluster. */
  topics(): TopicState[];
  /**
   * Creates a topic and resolves when a broker serves it. Useful for consumer tests, because brokers do not create
   * topics for consumers. Rejects with a `RangeError` if the topic already exists.
   *
   * @example
   * ```ts
   * await broker.createTopic("/default/orders", { partitions: 3 });
   * ```
   */
  createTopic(topic: string, options?: NewTopicOptions): Promise<void>;
  /**
   * Publishes a message without a producer, and resolves when the broker has accepted it. On a partitioned topic, the
   * message is routed with the client's default routing. Rejects with a `RangeError` if the topic does not exist.
   *
   * @example
   * ```ts
   * await broker.publish("/default/orders", "order 1", { key: "user-1" });
   * ```
   */
  publish(topic: string, payload: string | BinaryData, options?: PublishOptions): Promise<void>;
  /**
   * Resolves when a subscription has acknowledged, on all partitions, every message published since the subscription
   * was created.
   *
   * Rejects with `TIMEOUT` after `timeoutMs` (default 10,000), listing the unacknowledged messages. Rejects with a
   * `RangeError` if the topic does not exist or is non-reliable.
   *
   * @example
   * ```ts
   * await broker.publish("/default/orders", "order 1");
   * await broker.acknowledged("/default/orders", "billing");
   * ```
   */
  acknowledged(topic: string, subscription: string, timeoutMs?: number): Promise<void>;
  /** Returns the number of calls to an RPC, across all brokers or on the broker with the given index. */
  calls(rpc: Rpc, broker?: number): number;
  /**
   * Stops the broker with index `i` abruptly, like `kill -9`. Rejects with a `RangeError` if `i` is out of range.
   *
   * @example
   * ```ts
   * await broker.kill(0);
   * await broker.restart(0);
   * ```
   */
  kill(i: number): Promise<void>;
  /** Restarts the broker with index `i` on the same address. If the broker is running, it is killed first. */
  restart(i: number): Promise<void>;
  /**
   * Unloads a reliable or non-reliable topic and assigns it to the broker with index `i`. Rejects with a `RangeError`
   * if the topic or the broker does not exist.
   */
  moveTopic(topic: string, i: number): Promise<void>;
  /**
   * Unloads a topic, like `danube-admin topics unload`. A reliable topic moves to another broker, and a non-reliable
   * topic is left without an owner. Rejects with a `RangeError` if the topic does not exist.
   */
  unloadTopic(topic: string): Promise<void>;
  /**
   * Injects a fault into the next calls to an RPC. Returns a function that removes the fault.
   *
   * @example
   * ```ts
   * // Fail the next two sends with UNAVAILABLE.
   * broker.fault({ rpc: "SendMessage", code: 14, times: 2 });
   * ```
   */
  fault(fault: Fault): () => void;
  /** Stops all brokers. Idempotent. */
  close(): Promise<void>;
  /** Calls `close()`, to support `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}
