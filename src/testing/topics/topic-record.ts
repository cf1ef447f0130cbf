import { Code, ConnectError } from "@connectrpc/connect";
import { withoutPartition } from "../../cluster/names/topic-name.ts";
import type { IntentSettings } from "../state/intents.ts";
import { type ClusterMetadata, namespaceOf, type TopicRecord } from "../state/metadata.ts";
import { StoredCursors } from "../state/stored-cursors.ts";

/** Adds a topic to the cluster metadata, without an owner. Throws if a real broker would reject the creation. */
export function addTopic(
  metadata: ClusterMetadata,
  name: string,
  reliable: boolean,
  intent?: IntentSettings,
): TopicRecord {
  const namespace = namespaceOf(name);
  if (!metadata.namespaces.has(namespace)) {
    throw new ConnectError(
      `Unable to find the namespace ${namespace}, the topic can be created only for an exisiting namespace`,
      Code.Unavailable,
    );
  }
  checkNameConflict(name, metadata);
  const record: TopicRecord = {
    name,
    reliable,
    intent,
    owner: undefined,
    log: undefined,
    acceptedMessages: [],
    policies: new Map(),
    windows: new Map(),
    settingsWatchers: new Set(),
    storedCursors: new StoredCursors(),
    usedSubscriptions: new Set(),
    subscriptionTypes: new Map(),
  };
  metadata.topics.set(name, record);
  return record;
}

function checkNameConflict(name: string, metadata: ClusterMetadata): void {
  const base = withoutPartition(name);
  if (base !== name) {
    if (metadata.topics.has(base)) {
      throw new ConnectError(
        `Cannot create partitioned topic '${name}': a non-partitioned topic '${base}' already exists. Delete the non-partitioned topic first.`,
        Code.AlreadyExists,
      );
    }
    return;
  }
  const partitions = metadata.partitionsOf(name);
  if (partitions.length > 0) {
    throw new ConnectError(
      `Cannot create topic '${name}': partitioned topics with this base name already exist (found ${partitions.length} partitions). Delete the partitioned topics first.`,
      Code.AlreadyExists,
    );
  }
}
