import type { KnownPolicy } from "./admin/failure-policy.ts";
import type { Stored } from "./consumers/stored.ts";
import type { TopicInlineSchema } from "./inline-schema.ts";
import type { IntentSettings } from "./intents.ts";
import { createSchemaStore, type SchemaStore } from "./schema/store.ts";
import type { AcceptedMessage, TopicRetention } from "./types.ts";

/** The state of a reliable topic that survives an unload: its messages and subscription cursors. */
export interface Log {
  messages: Stored[];
  cursors: Map<string, bigint>;
  /** Base64 checkpoints of unacknowledged messages, by subscription and offset. */
  checkpoints: Map<string, Map<bigint, string>>;
}

/** A topic's cluster metadata, independent of the broker that serves it. */
export interface TopicRecord {
  readonly name: string;
  readonly reliable: boolean;
  /** The schema it was created with, on brokers that store one per topic. */
  readonly schema: TopicInlineSchema | undefined;
  readonly retention: TopicRetention | undefined;
  readonly intent: IntentSettings | undefined;
  /** The index of the broker it is assigned to. */
  owner: number | undefined;
  /** The log, while no broker has the topic loaded. */
  log: Log | undefined;
  readonly accepted: AcceptedMessage[];
  /** Failure policies by subscription: those set explicitly, and the defaults of subscriptions that had a consumer. */
  readonly policies: Map<string, KnownPolicy>;
  /** The cursors in the cluster's metadata, which lag behind those of the log, and survive it. */
  readonly storedCursors: Map<string, bigint>;
  /** The subscriptions whose checkpoints were stored at an unload. They stay listed after their deletion. */
  readonly storedCheckpoints: Set<string>;
  /** The subscriptions that ever had a consumer or a position, and were not deleted. */
  readonly consumed: Set<string>;
}

/** The cluster's shared records; brokers replicate theirs through raft. */
export interface ClusterMetadata {
  readonly topics: Map<string, TopicRecord>;
  /** Deleted topics that their owner still serves, because the wrong broker was notified of the deletion. */
  readonly forgotten: Set<TopicRecord>;
  readonly namespaces: Set<string>;
  readonly schemas: SchemaStore;
  /** The broker that brokers believe to serve `topic`. */
  findBroker(topic: string): number | undefined;
  /** The topic names that start with `topic`. */
  namesFrom(topic: string): string[];
  /** The partitions that brokers report for `topic`: the topic if it exists, else all topics with that prefix. */
  partitionsOf(topic: string): string[];
}

export function createMetadata(namespaces: readonly string[]): ClusterMetadata {
  const topics = new Map<string, TopicRecord>();
  const forgotten = new Set<TopicRecord>();
  const namesFrom = (topic: string) => [...topics.keys()].filter((name) => name.startsWith(topic)).sort();
  return {
    topics,
    forgotten,
    namespaces: new Set(["default", "system", ...namespaces]),
    schemas: createSchemaStore(),
    findBroker(topic) {
      // Like the real broker, pick the first assignment (by broker, then by name) whose path contains the name.
      // A topic whose name is a prefix of another can therefore resolve to the other topic's broker.
      let first: TopicRecord | undefined;
      for (const record of forgotten.size > 0 ? [...topics.values(), ...forgotten] : topics.values()) {
        if (record.owner !== undefined && record.name.includes(topic) && (!first || isBefore(record, first))) {
          first = record;
        }
      }
      return first?.owner;
    },
    namesFrom,
    partitionsOf: (topic) => (topics.has(topic) ? [topic] : namesFrom(topic)),
  };
}

function isBefore(a: TopicRecord, b: TopicRecord): boolean {
  return a.owner === b.owner ? a.name < b.name : (a.owner as number) < (b.owner as number);
}

export function namespaceOf(topic: string): string {
  return topic.split("/")[1] ?? "";
}
