import type { BinaryData } from "../schema/plain.ts";
import type { AdminRpc } from "./admin/rpc.ts";
import type { BrokerGeneration } from "./generations.ts";

/** Options of {@link startBroker}. The defaults are those of Danube 0.15.1. */
export interface BrokerOptions {
  /**
   * The version to imitate: `"0.4"` (0.4.0), `"0.5"` (0.5.2), `"0.6"` (0.6.0), `"0.7"` (0.7.2), `"0.15"` (0.15.1, the
   * default), `"0.17"` or `"0.19"`. Requests, calls and error messages are those of that version; before 0.15, everything
   * else is as in 0.15.1. `topics()` returns the retention of 0.4, which has no effect.
   */
  generation?: BrokerGeneration | undefined;
  /** How many brokers. 1 (default) is `--mode standalone`, more are a cluster; before 0.9 one is a cluster too. */
  brokers?: number | undefined;
  /**
   * `"standalone"`: topics are served at once, but before 0.18 not after a restart. `"cluster"`: a new topic is assigned to
   * one of the brokers, and the topics of a dead one to others. Default: by the number of brokers; brokers before 0.9
   * are never standalone.
   */
  mode?: "standalone" | "cluster" | undefined;
  /** The port of the first broker; the others take the following ones. Default 0: any that is free. */
  port?: number | undefined;
  /**
   * The port for administration of the first broker; the others take the following ones. Default 0: any that is free. From
   * 0.17 on there is one only if it is given: brokers are administered where clients connect.
   */
  adminPort?: number | undefined;
  /** The address to listen on, or a host name. Default `127.0.0.1`. With `0.0.0.0` and `::` the URLs are those of this machine itself. */
  host?: string | undefined;
  /** The host that brokers advertise to clients, with their own port. Default: that of their URLs. */
  advertisedHost?: string | undefined;
  /** Refuses a second producer beside an exclusive one. Default `false`, as every broker up to 0.15.1. */
  enforceExclusive?: boolean | undefined;
  /** Puts a proxy in front, as Danube's Envoy: clients reach brokers only through it, by `x-danube-broker-url`. */
  proxy?: boolean | undefined;
  /**
   * The URL of a proxy of your own, such as an Envoy, like `--connect-url` of the broker. Clients are told to connect
   * to it, and to name the broker in the header `x-danube-broker-url`. They can reach the brokers without it, too.
   * `host:port` is advertised as `http://host:port`, as brokers do.
   */
  connectUrl?: string | undefined;
  /**
   * Also serves gRPC-Web, at {@link EmbeddedBroker.webUrl}, so that browsers and edge runtimes need no Envoy. Default
   * `false`. Not available for generations before `"0.15"`.
   */
  web?: boolean | WebOptions | undefined;
  /** Namespaces beside `default` and `system`. */
  namespaces?: readonly string[] | undefined;
  /** Default `true`. */
  autoCreateTopics?: boolean | undefined;
  /** Producers per topic, 0 (default) for any number. */
  maxProducersPerTopic?: number | undefined;
  /** Subscriptions per topic, 0 (default) for any number. Once reached, known subscriptions get no new consumers either. */
  maxSubscriptionsPerTopic?: number | undefined;
  /** Consumers per topic, 0 (default) for any number. Brokers count those that have gone, too. */
  maxConsumersPerTopic?: number | undefined;
  /** Consumers per subscription, 0 (default) for any number. Brokers count those that have gone, too. */
  maxConsumersPerSubscription?: number | undefined;
  /**
   * How many messages of a reliable subscription can be delivered and not acknowledged: the broker's
   * `dispatch.max_unacked_messages`. Default 10, at most 10,000.
   */
  maxUnackedMessages?: number | undefined;
  /**
   * Milliseconds until a message that was not acknowledged is delivered again. Default 30,000, as at real brokers. The
   * delays between further deliveries are shortened by the same factor.
   */
  redeliveryMs?: number | undefined;
  /**
   * Faults of real brokers that the embedded one is to have, too: single ones by name, or a version for all that it has.
   * Default: none. Then it delivers messages as Danube's documentation promises.
   */
  faults?: "0.15.1" | "0.17" | "0.19" | readonly BrokerFault[] | undefined;
  /** The namespace's limit on payloads, in bytes; 0 (default) for none but the protocol's 4,194,304. */
  maxMessageSize?: number | undefined;
  /** Serves TLS; with `ca`, asks clients for a certificate. PEM. */
  tls?: { cert: string; key: string; ca?: string | undefined } | undefined;
  /**
   * The tokens that are accepted, after `Bearer`, or alone up to 0.10. Without `tokens` and `apiKeys`, no token is
   * needed.
   */
  tokens?: readonly string[] | undefined;
  /** The API keys that Authenticate accepts, for brokers up to 0.10. */
  apiKeys?: readonly string[] | undefined;
  /** Milliseconds until the topics of a dead broker go to others. Default 1,000; real clusters take 32,000 to 40,000. */
  failoverMs?: number | undefined;
  /** Milliseconds until a broker has loaded a topic that was assigned to it. Default 50; real ones take up to 500. */
  loadMs?: number | undefined;
}

/** Settings for {@link BrokerOptions.web}. */
export interface WebOptions {
  /** The port for gRPC-Web. Default 0: any free port. */
  port?: number | undefined;
  /**
   * The origins whose pages may connect, such as `"https://app.example.com"`. Default: `localhost` and loopback
   * addresses, on any port.
   */
  origins?: readonly string[] | undefined;
}

/**
 * A way in which real brokers lose or hold back messages, or stop. The versions that have it are those that are known;
 * where none are given, all do.
 *
 * - `"unread-stream-blocks-topic"` (up to 0.15): a consumer of a reliable topic that has subscribed, and does not open its
 *   stream or does not read it, blocks the topic. After 37 messages (key-shared: 133) no producer gets an answer.
 * - `"unread-stream-blocks-subscription"` (from 0.16): a consumer that does not read its stream holds up the others of its
 *   subscription, and in the end their calls.
 * - `"sixth-delivery-stops-subscription"`: a message that is refused, or not acknowledged in time, after its sixth delivery
 *   is not delivered again, and nor is any other message of the subscription (key-shared: of the key).
 * - `"lag-is-lost"` (up to 0.16): a subscription that is more than 256 messages behind gets the newest 256 only. When the topic is moved, it gets the others, as
 *   with brokers that share their storage.
 * - `"lag-stops-subscription"` (0.17): a subscription that is more than 256 messages behind gets the next 256, and then nothing more until the topic is moved.
 * - `"redelivery-waits-for-publish"`: when the newest message is acknowledged while an older one is open, nothing is
 *   delivered, and no acknowledgement has an effect, until the next message is published.
 * - `"resumed-subscription-stops"` (up to 0.17): a subscription that is resumed after its topic was moved gets nothing more once several
 *   messages are published at the same time. The next move repairs it.
 * - `"moved-stream-stays-open"`: the consumers' streams do not end when their topic is moved. They bring nothing more.
 * - `"killed-broker-loses-log"` (up to 0.17): a broker that is killed takes the messages of its topics with it, and offsets begin at 0
 *   again.
 * - `"standby-never-takes-over"` (up to 0.18): when the active consumer of a failover subscription dies, the others get nothing.
 * - `"cursor-is-stored-late"` (up to 0.17): a cursor is stored at most every 10 s, when it advances. After a kill the subscription
 *   resumes there, or at the next message if none was stored. With `"killed-broker-loses-log"` it receives nothing until the new
 *   log reaches that cursor, and with `"unread-stream-blocks-topic"` it blocks its topic meanwhile.
 * - `"new-subscription-waits-for-publish"` (up to 0.17): a subscription that starts at the end of a topic with messages executes
 *   no consumer's calls until the next message is published. A call that waits for a subscription also delays Subscribe.
 * - `"replay-drops-key-and-schema"` (from 0.17): replayed dead letters lose their key and their schema ID.
 *
 * Brokers of the generations up to 0.15 always have these three; later ones have them if they are named:
 *
 * - `"ack-timeout-is-fixed"` (up to 0.16): a consumer cannot ask for more time for a message.
 * - `"replay-goes-to-first-stream"` (up to 0.16): open messages are sent again on the first stream after a Subscribe, and on no other.
 * - `"subscribe-counts-as-connected"` (up to 0.16): a consumer that has subscribed counts as connected, also if it never opens its stream.
 *
 * These three have to be named:
 *
 * - `"key-shared-name-expires"` (up to 0.17): a key-shared consumer that was away for 3 s gets nothing more under its name.
 * - `"key-shared-loses-messages"` (up to 0.18): the open messages of a key-shared consumer that has gone are given to no other one.
 * - `"cold-reads-give-up"` (from 0.17): the first admin read at an offset finds nothing, except for the newest message, as with slow
 *   object storage. A peek is empty, a time range is incomplete, and a seek by time goes to the end of the topic.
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

/** The calls that brokers answer. `"GetSchema"` is the registry's, and before 0.6 the one that tells a topic's schema. */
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

/** A failure on demand. */
export interface Fault {
  /** The RPC. */
  rpc: Rpc;
  /** How many calls it affects. Default 1. */
  times?: number | undefined;
  /** Only on this broker. */
  broker?: number | undefined;
  /** Milliseconds to wait first. */
  delayMs?: number | undefined;
  /** Answers with this gRPC status (its number: 14 is UNAVAILABLE) instead of doing what was asked. */
  code?: number | undefined;
  /** The text that goes with `code`. */
  message?: string | undefined;
  /**
   * Cuts the client's connection: `"request"` before the call has an effect, `"response"` after it, instead of the
   * answer.
   */
  drop?: "request" | "response" | undefined;
}

/** A message that the broker accepted. */
export interface AcceptedMessage {
  /** The topic, or the partition. */
  topic: string;
  /** The bytes that were sent. */
  payload: Uint8Array;
  /** The payload as UTF-8. */
  text: string;
  /** The attributes that went with it. */
  attributes: Record<string, string>;
  /** The routing key. */
  key: string | undefined;
  /** The name of the producer that sent it. */
  producer: string;
  /** The producer's own counter. */
  requestId: bigint;
  /** When it was sent, by the producer's clock, in milliseconds since 1970. */
  publishTime: bigint;
  /** The id of the schema's subject, where the producer has a schema. */
  schemaId: bigint | undefined;
  /** The version of the schema. */
  schemaVersion: number | undefined;
  /** Which broker accepted it. */
  broker: number;
}

/** How long a reliable topic of a 0.4 broker is to keep its messages. The embedded broker keeps them anyway. */
export interface TopicRetention {
  /** The size of a piece of the log, in MiB. */
  segmentSizeMb: number;
  /** When a piece may go: when all subscriptions have acknowledged it, or when it is old enough. */
  retention: "until-acknowledged" | "until-expired";
  /** How old that is. */
  retentionSeconds: number;
}

/** A topic, in `topics()`. */
export interface TopicState {
  /** The topic, or the partition. */
  topic: string;
  /** Fixed by the producer that created it. */
  dispatch: "reliable" | "non-reliable";
  /** The schema that it was created with, at brokers before 0.6, which keep one with each topic. */
  schema?: { name: string; type: "bytes" | "string" | "int64" | "json"; definition: string } | undefined;
  /** What the producer that created it wanted kept, at brokers of 0.4. */
  retention?: TopicRetention | undefined;
  /** The broker that it is assigned to; `undefined` while no broker serves it. */
  owner: number | undefined;
  /** The brokers that serve it; more than one when an owner was mistaken for another. */
  servedBy: number[];
  /** The producers that are known, by broker. */
  producers: { name: string; access: "shared" | "exclusive"; broker: number }[];
}

/** Options of `createTopic()`. */
export interface NewTopicOptions {
  /** Default `"reliable"`: messages are kept until they are acknowledged. */
  dispatch?: "reliable" | "non-reliable" | undefined;
  /** How many partitions. Default: none, a plain topic. */
  partitions?: number | undefined;
  /**
   * Instead of `dispatch`, from 0.17 on: what the topic is for, which decides about its dispatch and about messages that
   * fail. With `"event_stream"` and `"task_queue"` these go to the topic `<name>-dlq`.
   */
  intent?: "realtime" | "event_stream" | "task_queue" | "audit_log" | undefined;
}

/** Options of `publish()`. */
export interface PublishOptions {
  /** The routing key. */
  key?: string | undefined;
  /** The attributes. */
  attributes?: Readonly<Record<string, string>> | undefined;
  /** The name of the producer that it seems to come from. Default `"test"`. */
  producer?: string | undefined;
  /** The id of the schema's subject. */
  schemaId?: bigint | undefined;
  /** The version of the schema. */
  schemaVersion?: number | undefined;
}

/** A running embedded broker or cluster. */
export interface EmbeddedBroker {
  /** Where clients connect: the brokers, or the proxy in front of them. */
  readonly urls: string[];
  /** Where `connectAdmin` connects: the port for administration of the first broker, or from 0.17 on the broker itself. */
  readonly adminUrl: string;
  /** The URL for browsers, edge runtimes and `transport: "fetch"`. `undefined` without the `web` option. */
  readonly webUrl: string | undefined;
  /** The messages that were accepted for a topic, oldest first. The newest 100,000 are kept. */
  messages(topic: string): AcceptedMessage[];
  /** Every topic of the cluster. */
  topics(): TopicState[];
  /** Creates a topic, which consumers cannot do. Resolves when it is served. */
  createTopic(topic: string, options?: NewTopicOptions): Promise<void>;
  /**
   * Publishes a message without a producer. In a partitioned topic it goes where the client's producers send it. Resolves
   * when the broker has accepted it, as `send` does.
   */
  publish(topic: string, payload: string | BinaryData, options?: PublishOptions): Promise<void>;
  /**
   * Resolves when a subscription has acknowledged everything that was published since it began, in all partitions.
   * Rejects with `TIMEOUT` after `timeoutMs` (default 10,000), naming the messages that are missing.
   */
  acknowledged(topic: string, subscription: string, timeoutMs?: number): Promise<void>;
  /** How often an RPC was called, at all brokers or at one. */
  calls(rpc: Rpc, broker?: number): number;
  /** Ends broker `i` as `kill -9` does. */
  kill(i: number): Promise<void>;
  /** Starts broker `i` again, at the same address. */
  restart(i: number): Promise<void>;
  /** Unloads a topic, reliable or not, and gives it to broker `i`. */
  moveTopic(topic: string, i: number): Promise<void>;
  /**
   * What `danube-admin topics unload` does: a reliable topic goes to another broker, a non-reliable one to none.
   */
  unloadTopic(topic: string): Promise<void>;
  /** Applies a fault to the next calls of an RPC. Returns a function that ends it. */
  fault(fault: Fault): () => void;
  /** Stops all brokers. You can call it again. */
  close(): Promise<void>;
  /** `close()`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}
