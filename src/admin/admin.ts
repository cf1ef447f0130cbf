import type { Dispatch, Intent } from "../protocol/dispatch.ts";
import type { BrokerDiagnosis } from "../protocol/topic-admin.ts";
import type { Position } from "./seek.ts";

/**
 * The administration of a cluster, made by `connectAdmin`. Calls reject with a `DanubeError`: `UNAVAILABLE`, `TIMEOUT`,
 * `CLOSED`, `UNAUTHENTICATED`, `PERMISSION_DENIED`, `UNSUPPORTED` for what brokers cannot do in standalone mode, and the
 * codes that each function names. Wrong arguments are a `TypeError`.
 *
 * A `topic` is `"/namespace/topic"`. If it is partitioned, a call is about all of its partitions; `"/namespace/topic-part-0"`
 * is one of them.
 */
export interface Admin {
  /** Topics. */
  readonly topics: AdminTopics;
  /** The subscriptions of topics. */
  readonly subscriptions: AdminSubscriptions;
  /** Namespaces. */
  readonly namespaces: AdminNamespaces;
  /** The brokers of the cluster. */
  readonly brokers: AdminBrokers;
  /** Roles: named sets of permissions. */
  readonly roles: AdminRoles;
  /** Bindings: who has which roles, and where. */
  readonly bindings: AdminBindings;
  /** Tokens for clients. */
  readonly tokens: AdminTokens;
  /** Ends the connections, and the calls that are under way. You can call it again. */
  close(): Promise<void>;
  /** `close()`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** `admin.topics`. */
export interface AdminTopics {
  /** The topics of a namespace, or those that a broker serves. Partitions are listed one by one. */
  list(of: { namespace: string } | { broker: string }): Promise<TopicSummary[]>;
  /** Rejects with `TOPIC_NOT_FOUND`. */
  describe(topic: string): Promise<TopicDescription>;
  /**
   * Creates a topic. Resolves with `false` if it exists already, as it is asked for. Of a partitioned topic, those
   * partitions are created that are missing. Rejects with `NAMESPACE_NOT_FOUND`, and if the topic exists
   * otherwise, with `TOPIC_CONFLICT` or `DISPATCH_MISMATCH`. A cluster serves the topic about half a second later. A
   * schema is set with `schemas.configureTopic` of the client.
   */
  create(topic: string, options: CreateTopicOptions | IntentTopicOptions): Promise<boolean>;
  /**
   * Deletes a topic with its messages and subscriptions, and of a partitioned one what brokers have in
   * `{topic}-part-0-dlq` and so on. Resolves with `false` if there is none. Clusters delete by a part of the name: where
   * another topic would go with it, the call rejects with `TOPIC_CONFLICT`.
   */
  delete(topic: string): Promise<boolean>;
  /**
   * Has a reliable topic served by another broker. Producers and consumers follow it. A cluster needs at least two brokers for
   * that. Rejects with `TOPIC_NOT_FOUND`; and with `UNSUPPORTED` in standalone mode, and for topics that are not reliable:
   * brokers would leave them without an owner.
   */
  unload(topic: string): Promise<void>;
  /**
   * Messages of a reliable topic, without a subscription: up to `limit` (default 10) of each partition, from the offset `from` (default: the oldest).
   * From Danube 0.17 on.
   */
  peek(topic: string, options?: { from?: number | undefined; limit?: number | undefined }): Promise<PeekedMessage[]>;
  /** The oldest and the newest message that a reliable topic keeps, for each partition. From Danube 0.17 on. */
  timeRange(topic: string): Promise<TimeRange[]>;
}

/** A message, in `topics.peek`. */
export interface PeekedMessage {
  /** The topic, or the partition. */
  topic: string;
  /** Its position there. */
  offset: number;
  /** The payload. */
  bytes: Uint8Array;
  /** The payload as UTF-8. */
  text(): string;
  /** The routing key. */
  key: string | undefined;
  /** The attributes. */
  attributes: Record<string, string>;
  /** The name of the producer that sent it. */
  producer: string;
  /** When it was sent, by the producer's clock. */
  publishedAt: Date;
}

/** A topic or a partition, in `topics.timeRange`. */
export interface TimeRange {
  /** The topic, or the partition. */
  topic: string;
  /** The oldest message, if there is any. */
  first: { offset: number; publishedAt: Date } | undefined;
  /** The newest one. */
  last: { offset: number; publishedAt: Date } | undefined;
}

/** A topic or a partition, in `topics.list`. */
export interface TopicSummary {
  /** `"/namespace/topic"`, or `"/namespace/topic-part-0"`. */
  topic: string;
  /** How its messages are delivered. */
  dispatch: Dispatch;
  /** The id of the broker that serves it. `undefined` in standalone mode, and until a broker serves it. */
  broker: string | undefined;
}

/** The result of `topics.describe`. */
export interface TopicDescription {
  /** The topic, as it was asked for. */
  topic: string;
  /** How its messages are delivered. */
  dispatch: Dispatch;
  /** The partitions, in order. A topic without partitions has itself here. */
  partitions: TopicSummary[];
  /** The names of its subscriptions. */
  subscriptions: string[];
}

/** Options of `topics.create`. */
export interface CreateTopicOptions {
  /** `"reliable"`: the broker keeps messages until they are consumed. Cannot be changed later. */
  dispatch: Dispatch;
  /** How many partitions. Default: none, a plain topic. */
  partitions?: number | undefined;
}

/** Options of `topics.create`, from Danube 0.17 on. */
export interface IntentTopicOptions extends Partial<CreateTopicOptions> {
  /** What the topic is for, which also decides its dispatch. A topic that exists keeps its own. */
  intent: Intent;
}

/** `admin.subscriptions`. */
export interface AdminSubscriptions {
  /** The names of a topic's subscriptions, also of those that only have a failure policy yet. */
  list(topic: string): Promise<string[]>;
  /**
   * Whether a topic keeps messages for a subscription, in all of its partitions: it has had a consumer, or was created. Danube 0.17 and later
   * also report one that only has a failure policy. Rejects with `TOPIC_NOT_FOUND`.
   */
  exists(topic: string, subscription: string): Promise<boolean>;
  /**
   * Deletes a subscription, with its position in the topic. One of the same name begins anew, with the next message.
   * Resolves with `false` if there is none. Rejects with `EXCLUSIVE_CONSUMER` while it has consumers.
   */
  unsubscribe(topic: string, subscription: string): Promise<boolean>;
  /**
   * What happens to messages that are not acknowledged. `undefined`: nothing was set, and the subscription has never had
   * a consumer.
   */
  failurePolicy(topic: string, subscription: string): Promise<FailurePolicy | undefined>;
  /**
   * Sets the failure policy of a subscription. Settings that are left out get their defaults. Brokers read the policy
   * when the subscription gets its first consumer, so set it before that. Only for reliable topics: rejects with
   * `DISPATCH_MISMATCH` for others, and with `TOPIC_NOT_FOUND`.
   */
  setFailurePolicy(topic: string, subscription: string, policy: Partial<FailurePolicy>): Promise<void>;
  /** How far a subscription is behind and why, for each partition. From Danube 0.17 on. */
  explain(topic: string, subscription: string): Promise<(BrokerDiagnosis & { topic: string })[]>;
  /**
   * Moves a subscription, or creates it there, and resolves with the offset that comes next in each partition. Rejects with `EXCLUSIVE_CONSUMER` while it
   * has consumers, or may have: brokers cannot tell for a name with a slash. From Danube 0.17 on.
   */
  seek(topic: string, subscription: string, to: Position): Promise<{ topic: string; offset: number }[]>;
  /**
   * Publishes the messages in the subscription's dead-letter topic to `topic` again, for all its subscriptions, with their keys and schemas. They also stay where they are: pass
   * `next` as `from` the next time. From Danube 0.17 on.
   */
  replayDeadLetters(topic: string, subscription: string, options?: ReplayOptions): Promise<ReplayResult[]>;
}

/** Options of `subscriptions.replayDeadLetters`. */
export interface ReplayOptions {
  /** Where they are. Default: where the subscription's failure policy sends them. */
  deadLetterTopic?: string | undefined;
  /** The offset of the first one. Default: the oldest. */
  from?: number | undefined;
  /** How many of each partition, at most. Default: all that are there at the call. */
  limit?: number | undefined;
}

/** A topic or a partition, in `subscriptions.replayDeadLetters`. */
export interface ReplayResult {
  /** The topic, or the partition. */
  topic: string;
  /** How many messages it has got. */
  replayed: number;
  /** The offset of the first dead letter that was not sent. */
  next: number;
}

/** What a broker does with the messages of a subscription that are not acknowledged. */
export interface FailurePolicy {
  /** Milliseconds until a message that is not acknowledged is delivered again. Default 30,000. */
  ackTimeoutMs: number;
  /** How often a message is delivered again. Default 5. */
  maxRedeliveryCount: number;
  /** Milliseconds between a failure and the next delivery. Default 1,000. */
  baseRedeliveryDelayMs: number;
  /** The longest of these delays, with `"exponential"`. Default 60,000. */
  maxRedeliveryDelayMs: number;
  /** Whether the delay doubles from one delivery to the next. Default `"exponential"`. */
  backoffStrategy: "fixed" | "exponential";
  /**
   * What happens to a message after its last delivery. `"block"` (default): the subscription delivers nothing more until
   * the message is acknowledged. `"drop"`: the message counts as acknowledged. `"dead-letter"`: the same, and it is
   * published to `deadLetterTopic`.
   */
  poisonPolicy: "block" | "drop" | "dead-letter";
  /** The topic for `"dead-letter"`. If it is not reliable, the broker cannot write to it; if there is none, it is created. */
  deadLetterTopic: string | undefined;
}

/** `admin.namespaces`. */
export interface AdminNamespaces {
  /** The names of all namespaces. */
  list(): Promise<string[]>;
  /** Creates a namespace. Resolves with `false` if it exists already. */
  create(namespace: string): Promise<boolean>;
  /** Deletes an empty namespace. Resolves with `false` if there is none. Rejects with `TOPIC_CONFLICT` if it has topics. */
  delete(namespace: string): Promise<boolean>;
  /** The limits of a namespace, which its brokers' configuration sets. Rejects with `NAMESPACE_NOT_FOUND`. */
  policies(namespace: string): Promise<NamespacePolicies>;
}

/** The limits of a namespace. 0 means that there is none. */
export interface NamespacePolicies {
  /** Producers per topic. */
  maxProducersPerTopic: number;
  /** Subscriptions per topic. */
  maxSubscriptionsPerTopic: number;
  /** Consumers per topic. */
  maxConsumersPerTopic: number;
  /** Consumers per subscription. */
  maxConsumersPerSubscription: number;
  /** Messages per second that producers can publish to a topic. */
  maxPublishRate: number;
  /** Messages per second that a subscription gets. */
  maxSubscriptionDispatchRate: number;
  /** The largest payload, in bytes. */
  maxMessageSize: number;
}

/** `admin.brokers`. */
export interface AdminBrokers {
  /** The brokers that are registered in the cluster. */
  list(): Promise<BrokerSummary[]>;
  /**
   * Hands the reliable topics of a broker over to others, before it is stopped. It gets no new ones until it is activated.
   * It serves those that are not reliable until it stops; then another one takes them. Resolves when the brokers have begun
   * with it. Rejects with `UNAVAILABLE` if there is no other active broker.
   */
  unload(broker: string, options?: UnloadBrokerOptions): Promise<UnloadResult>;
  /** Lets a broker that was unloaded have topics again. */
  activate(broker: string): Promise<void>;
}

/** A broker, in `brokers.list`. */
export interface BrokerSummary {
  /** The broker's id. */
  id: string;
  /** The URL for clients, as the broker has it. */
  url: string;
  /** The URL for administration, as the broker has it. */
  adminUrl: string;
  /** Host and port of its metrics for Prometheus. Empty if it has none. */
  metricsAddress: string;
  /** Whether it leads the cluster. `false` in standalone mode. */
  leader: boolean;
  /** `"active"`, `"draining"` while its topics are handed over, or `"drained"`. */
  status: string;
}

/** Options of `brokers.unload`. */
export interface UnloadBrokerOptions {
  /** Only the topics of these namespaces. Default: all. */
  namespaces?: readonly string[] | undefined;
  /** Only counts the topics. Default `false`. */
  dryRun?: boolean | undefined;
}

/** The result of `brokers.unload`. */
export interface UnloadResult {
  /** How many topics the broker had. */
  topics: number;
  /** Those that could not be handed over, each with the reason. */
  failed: string[];
}

/** What a role can allow. */
export type Permission =
  | "Lookup"
  | "Produce"
  | "Consume"
  | "Replicate"
  | "ReadPayload"
  | "ManageNamespace"
  | "ManageTopic"
  | "ManageSchema"
  | "ManageBroker"
  | "ManageCluster";

/** `admin.roles`. */
export interface AdminRoles {
  /** All roles. */
  list(): Promise<Role[]>;
  /** Creates a role, or replaces the one of the same name. */
  put(role: Pick<Role, "name" | "permissions">): Promise<void>;
  /** Deletes a role. Resolves with `false` if there is none. */
  delete(name: string): Promise<boolean>;
}

/** A named set of permissions. */
export interface Role {
  /** The name. */
  name: string;
  /** What it allows. */
  permissions: readonly Permission[];
  /** Whether it belongs to the brokers, and cannot be deleted. */
  system: boolean;
}

/** `admin.bindings`. */
export interface AdminBindings {
  /** All bindings. */
  list(): Promise<Binding[]>;
  /** Creates a binding, or replaces the one with the same id and place. */
  put(binding: Binding): Promise<void>;
  /** Deletes a binding, found by its id and place. Resolves with `false` if there is none. */
  delete(binding: Pick<Binding, "id" | "namespace" | "resource">): Promise<boolean>;
}

/** Who has which roles, and where. Without `namespace` and `resource` it is for the whole cluster. */
export interface Binding {
  /** Unique in its place. */
  id: string;
  /** The name in the token: `subject` of `tokens.create`. */
  principal: string;
  /** The kind of principal, as the token has it. Default `"service_account"`. */
  principalType?: PrincipalType | undefined;
  /** The names of roles. */
  roles: readonly string[];
  /** Only for this namespace. */
  namespace?: string | undefined;
  /** Only for this topic (`"/namespace/topic"`), or this subject of the schema registry. */
  resource?: string | undefined;
}

/** The kinds of principals. */
export type PrincipalType = "service_account" | "user";

/** `admin.tokens`. */
export interface AdminTokens {
  /** Makes a JWT that the brokers accept. No broker is asked: the secret key signs it. */
  create(options: CreateTokenOptions): Promise<string>;
}

/** Options of `tokens.create`. */
export interface CreateTokenOptions {
  /** Whom the token is for: the `principal` of bindings. */
  subject: string;
  /** The key that the brokers have in `auth.jwt.secret_key`. */
  secretKey: string;
  /** Default `"service_account"`. */
  type?: PrincipalType | undefined;
  /** Milliseconds until it expires. Default: a year. */
  expiresInMs?: number | undefined;
  /** The issuer that the brokers have in `auth.jwt.issuer`. Default `"danube-auth"`. */
  issuer?: string | undefined;
}
