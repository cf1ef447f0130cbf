import { Code, ConnectError } from "@connectrpc/connect";
import { withoutPartition } from "../../cluster/names/topic-name.ts";
import { requireKnownType } from "../schema/inline-schema.ts";
import type { ClusterContext } from "../state/cluster-context.ts";
import type { IntentSettings } from "../state/intents.ts";
import { type ClusterMetadata, namespaceOf, type TopicRecord } from "../state/metadata.ts";
import { StoredCursors } from "../state/stored-cursors.ts";
import { hasFeature, type Version } from "../versions/features.ts";
import type { RequestedProducer } from "./producer-request.ts";

/** Builds the record of a topic that a producer creates. Throws if a real broker would reject the creation. */
export function createTopicRecord(
  { metadata, version, errors }: ClusterContext,
  request: RequestedProducer,
  intent?: IntentSettings,
): TopicRecord {
  const { topic: name, schema, dispatch } = request;
  if (hasFeature(version, "inlineSchema") && !schema) {
    throw errors.create("Unable to create a topic without specifying the Schema", Code.InvalidArgument);
  }
  if (dispatch === "missing") {
    throw errors.create("Dispatch strategy is missing", Code.InvalidArgument);
  }
  if (dispatch === "unknown") {
    throw errors.create("Unable to create a topic with the specified dispatch strategy", Code.InvalidArgument);
  }
  const namespace = namespaceOf(name);
  if (!metadata.namespaces.has(namespace)) {
    throw new ConnectError(
      `Unable to find the namespace ${namespace}, the topic can be created only for an exisiting namespace`,
      Code.Unavailable,
    );
  }
  if (hasFeature(version, "layoutCheck")) {
    checkNameConflict(name, metadata, version);
  }
  return {
    name,
    reliable: dispatch.reliable,
    schema: schema && requireKnownType(schema),
    retention: dispatch.retention,
    intent,
    owner: undefined,
    log: undefined,
    acceptedMessages: [],
    policies: new Map(),
    windows: new Map(),
    settingsWatchers: new Set(),
    storedCursors: new StoredCursors(),
    storedCheckpoints: new Set(),
    usedSubscriptions: new Set(),
    subscriptionTypes: new Map(),
  };
}

function checkNameConflict(name: string, metadata: ClusterMetadata, version: Version): void {
  const base = hasFeature(version, "oldRouting") ? name.replace(/^(.*)-part-.*$/s, "$1") : withoutPartition(name);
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
