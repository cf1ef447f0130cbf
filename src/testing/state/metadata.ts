import type { ConsumerRequest_SubscriptionType as SubscriptionType } from "../../../gen/danube/danube_api_pb.ts";
import { withoutPartition } from "../../cluster/names/topic-name.ts";
import type { ResolvedPolicy } from "../consumers/failure-policy.ts";
import type { LogEntry } from "../consumers/stored-message.ts";
import { SchemaBindings } from "../schema/bindings.ts";
import { SchemaStore } from "../schema/store.ts";
import type { AcceptedMessage } from "../types.ts";
import type { IntentSettings } from "./intents.ts";
import type { StoredCursors } from "./stored-cursors.ts";

/** The state of a reliable topic that survives an unload: its messages and subscription cursors. */
export interface TopicLog {
  messages: LogEntry[];
  cursors: Map<string, bigint>;
  /** Base64 checkpoints of unacknowledged messages, by subscription and offset. */
  checkpoints: Map<string, Map<bigint, string>>;
  /** The messages that the owner's log file has after their successors. */
  swapped?: WeakSet<object> | undefined;
  /** The number of exported messages that the owner cannot read, because it has restarted. */
  hiddenLength?: number | undefined;
  /** The index of the broker that was killed while it had the topic loaded. */
  killedOn?: number | undefined;
}

/** A topic's cluster metadata, independent of the broker that serves it. */
export interface TopicRecord {
  readonly name: string;
  readonly reliable: boolean;
  readonly intent: IntentSettings | undefined;
  /** Index of the broker that the topic is assigned to. */
  owner: number | undefined;
  /** Whether the owner is handing the topic over. Lookups find no owner in that time. */
  isMoving?: boolean;
  /** The length of the exported log, or `undefined` if the topic has never been unloaded. Only a change of owner exports it. */
  storedLength?: number | undefined;
  /** When the exported log last grew, in milliseconds since the epoch. */
  storedAt?: number | undefined;
  /** The length of the log that an owner has lost since the last export, and the time of the loss. */
  lost?: { readonly length: number; readonly at: number } | undefined;
  /** The topic's log. Set only while no broker has the topic loaded. */
  log: TopicLog | undefined;
  /** `order` counts the accepted messages of all topics. */
  readonly acceptedMessages: { readonly order: number; readonly message: AcceptedMessage }[];
  /**
   * Failure policies by subscription name. Includes explicit policies, and the default policy of each other
   * subscription that has had a consumer.
   */
  readonly policies: Map<string, ResolvedPolicy>;
  /** The windows that an administrator has set, by subscription name. */
  readonly windows: Map<string, number>;
  /** Called with the name of a subscription whose policy or window has changed. */
  readonly settingsWatchers: Set<(subscription: string) => void>;
  /**
   * The subscription cursors that are persisted in the cluster metadata. They lag behind the cursors in the log, but
   * survive if the log is lost.
   */
  readonly storedCursors: StoredCursors;
  /** The existing subscriptions that have had a consumer or a cursor at some point. */
  readonly usedSubscriptions: Set<string>;
  /** The types of the existing subscriptions that have had a consumer. */
  readonly subscriptionTypes: Map<string, SubscriptionType>;
}

/** The metadata shared by all brokers of a cluster. Real brokers replicate it with Raft. */
export interface ClusterMetadata {
  readonly topics: Map<string, TopicRecord>;
  /** The names of the deleted topics that their owner is still cleaning up. */
  readonly deletingTopics: Set<string>;
  readonly namespaces: Set<string>;
  readonly schemas: SchemaStore;
  readonly schemaBindings: SchemaBindings;
  /** Returns the index of the broker that owns a topic. */
  findBroker(topic: string): number | undefined;
  /** Returns the sorted names of all topics that start with `topic`. */
  namesWithPrefix(topic: string): string[];
  /** Returns `topic` itself if it exists, or otherwise its partitions. */
  partitionsOf(topic: string): string[];
}

export function createMetadata(namespaces: readonly string[]): ClusterMetadata {
  const topics = new Map<string, TopicRecord>();
  const schemas = new SchemaStore();
  const namesWithPrefix = (topic: string) => [...topics.keys()].filter((name) => name.startsWith(topic)).sort();

  return {
    topics,
    deletingTopics: new Set(),
    namespaces: new Set(["default", "system", ...namespaces]),
    schemas,
    schemaBindings: new SchemaBindings(schemas),
    findBroker(topic) {
      const record = topics.get(topic);
      return record?.isMoving ? undefined : record?.owner;
    },
    namesWithPrefix,
    partitionsOf: (topic) =>
      topics.has(topic) ? [topic] : namesWithPrefix(topic).filter((name) => withoutPartition(name) === topic),
  };
}

export function namespaceOf(topic: string): string {
  return topic.split("/")[1] ?? "";
}
