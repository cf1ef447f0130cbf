import type { KnownPolicy } from "./admin/failure-policy.ts";
import type { Stored } from "./consumers/stored.ts";
import type { TopicInlineSchema } from "./inline-schema.ts";
import type { IntentSettings } from "./intents.ts";
import { createSchemaStore, type SchemaStore } from "./schema/store.ts";
import type { AcceptedMessage, TopicRetention } from "./types.ts";

/** What outlives a topic's instance on a broker: a reliable topic's messages and how far each subscription is. */
export interface Log {
  messages: Stored[];
  cursors: Map<string, bigint>;
  /** What consumers have reported of open messages, in base64: by subscription and offset. */
  checkpoints: Map<string, Map<bigint, string>>;
}

/** A topic as the cluster knows it, wherever it is served. */
export interface TopicRecord {
  readonly name: string;
  readonly reliable: boolean;
  /** What it was created with, at brokers that keep it with the topic. */
  readonly schema: TopicInlineSchema | undefined;
  readonly retention: TopicRetention | undefined;
  /** What an administrator has said that it is for. */
  readonly intent: IntentSettings | undefined;
  /** The index of the broker it is assigned to. */
  owner: number | undefined;
  /** The log, while no broker has the topic loaded. */
  log: Log | undefined;
  readonly accepted: AcceptedMessage[];
  /** The failure policies of its subscriptions: of all that ever had a consumer, and were not deleted, and those that were set. */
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
  /** Topics that were deleted, and that their brokers go on to serve, since another one was told of it. */
  readonly forgotten: Set<TopicRecord>;
  readonly namespaces: Set<string>;
  readonly schemas: SchemaStore;
  /** The broker that brokers believe to serve `topic`. */
  findBroker(topic: string): number | undefined;
  /** The names of the namespace that begin with `topic`. */
  namesFrom(topic: string): string[];
  /** What brokers take for the partitions of `topic`: itself, if it is there, or else all that begin with it. */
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
      // As the real one: the first assignment, by broker and then by name, that has the name somewhere in its path.
      // A name that another one begins with can so be found at the other one's broker.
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
