import type { ConsumerRequest_SubscriptionType as SubscriptionType } from "../../../gen/danube/danube_api_pb.ts";
import { withoutPartition } from "../../cluster/names/topic-name.ts";
import type { ResolvedPolicy } from "../consumers/failure-policy.ts";
import type { LogEntry } from "../consumers/stored-message.ts";
import { SchemaBindings } from "../schema/bindings.ts";
import type { TopicInlineSchema } from "../schema/inline-schema.ts";
import { SchemaStore } from "../schema/store.ts";
import type { AcceptedMessage, TopicRetention } from "../types.ts";
import { hasFeature, type Version } from "../versions/features.ts";
import type { IntentSettings } from "./intents.ts";
import type { StoredCursors } from "./stored-cursors.ts";

/** The state of a reliable topic that survives an unload: its messages and subscription cursors. */
export interface TopicLog {
  messages: LogEntry[];
  cursors: Map<string, bigint>;
  /** Base64 checkpoints of unacknowledged messages, by subscription and offset. */
  checkpoints: Map<string, Map<bigint, string>>;
}

/** A topic's cluster metadata, independent of the broker that serves it. */
export interface TopicRecord {
  readonly name: string;
  readonly reliable: boolean;
  /** The schema that the topic was created with. Set only for Danube versions that store a schema with each topic. */
  readonly schema: TopicInlineSchema | undefined;
  readonly retention: TopicRetention | undefined;
  readonly intent: IntentSettings | undefined;
  /** Index of the broker that the topic is assigned to. */
  owner: number | undefined;
  /** Whether the owner is handing the topic over. Lookups find no owner in that time. */
  isMoving?: boolean;
  /** Another broker that the topic is assigned to. Set only with the bug `overlapping-creations-assign-twice`. */
  secondOwner?: number | undefined;
  /** The length of the log when the topic was last unloaded, or `undefined` if it has never been unloaded. */
  storedLength?: number | undefined;
  /** The topic's log. Set only while no broker has the topic loaded. */
  log: TopicLog | undefined;
  /** The log that a killed broker still has on its disk. Set only with the bug `restart-redelivers-old-log`. */
  oldLog?: { readonly broker: number; readonly messages: TopicLog["messages"] } | undefined;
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
  /**
   * The subscriptions whose checkpoints were stored when the topic was unloaded. These subscriptions are still listed
   * after they are deleted.
   */
  readonly storedCheckpoints: Set<string>;
  /** The existing subscriptions that have had a consumer or a cursor at some point. */
  readonly usedSubscriptions: Set<string>;
  /** The types of the existing subscriptions that have had a consumer. */
  readonly subscriptionTypes: Map<string, SubscriptionType>;
}

/** The metadata shared by all brokers of a cluster. Real brokers replicate it with Raft. */
export interface ClusterMetadata {
  readonly topics: Map<string, TopicRecord>;
  /** Topics that were deleted but are still served, because the deletion was sent to the wrong broker. */
  readonly orphanedTopics: Set<TopicRecord>;
  /** The names of the deleted topics that their owner is still cleaning up. */
  readonly deletingTopics: Set<string>;
  /** The cursors of deleted topics, by topic and subscription. Used only by the bug `deleted-topic-keeps-cursors`. */
  readonly leftoverCursors: Map<string, Map<string, bigint>>;
  readonly namespaces: Set<string>;
  readonly schemas: SchemaStore;
  readonly schemaBindings: SchemaBindings;
  /** Returns the index of the broker that owns a topic. With `oldRouting`, it may be the owner of another topic. */
  findBroker(topic: string): number | undefined;
  /** Returns the sorted names of all topics that start with `topic`. */
  namesWithPrefix(topic: string): string[];
  /**
   * Returns `topic` itself if it exists, or otherwise its partitions. With `oldRouting`, every topic whose name starts
   * with `topic` counts as a partition.
   */
  partitionsOf(topic: string): string[];
}

export function createMetadata(namespaces: readonly string[], version: Version): ClusterMetadata {
  const topics = new Map<string, TopicRecord>();
  const orphanedTopics = new Set<TopicRecord>();
  const schemas = new SchemaStore();
  const namesWithPrefix = (topic: string) => [...topics.keys()].filter((name) => name.startsWith(topic)).sort();
  const matchesLoosely = hasFeature(version, "oldRouting");

  function findOwner(topic: string): number | undefined {
    const record = topics.get(topic);
    return record?.isMoving ? undefined : record?.owner;
  }

  /**
   * Picks the first assignment (by broker, then by name) whose path contains the name. A topic whose name is a prefix of
   * another can therefore resolve to the other topic's broker.
   */
  function findOwnerBySubstring(topic: string): number | undefined {
    let first: number | undefined;
    for (const record of orphanedTopics.size > 0 ? [...topics.values(), ...orphanedTopics] : topics.values()) {
      if (record.owner !== undefined && record.name.includes(topic)) {
        first = Math.min(record.owner, record.secondOwner ?? record.owner, first ?? record.owner);
      }
    }
    return first;
  }

  return {
    topics,
    orphanedTopics,
    deletingTopics: new Set(),
    leftoverCursors: new Map(),
    namespaces: new Set(["default", "system", ...namespaces]),
    schemas,
    schemaBindings: new SchemaBindings(schemas),
    findBroker: matchesLoosely ? findOwnerBySubstring : findOwner,
    namesWithPrefix,
    partitionsOf: (topic) =>
      topics.has(topic)
        ? [topic]
        : namesWithPrefix(topic).filter((name) => matchesLoosely || withoutPartition(name) === topic),
  };
}

export function isAssignedTo({ owner, secondOwner }: TopicRecord, broker: number): boolean {
  return owner === broker || secondOwner === broker;
}

export function namespaceOf(topic: string): string {
  return topic.split("/")[1] ?? "";
}
