import { Schema_TypeSchema as Type } from "../../../gen/danube_0_4/danube_api_pb.ts";
import { checkInteger, checkOneOf, checkOptions } from "../../lib/check.ts";
import { optionError } from "../../lib/error-details.ts";
import type { ClusterContext } from "../state/cluster-context.ts";
import { type IntentSettings, intentNames, resolveIntent } from "../state/intents.ts";
import type { TopicRecord } from "../state/metadata.ts";
import type { NewTopicOptions } from "../types.ts";
import { hasFeature } from "../versions/features.ts";
import { createTopicRecord } from "./topic-record.ts";

/** Adds a topic, or its partitions, to the cluster metadata for `EmbeddedBroker.createTopic()`. */
export function createTopic(
  clusterContext: ClusterContext,
  topic: string,
  options: NewTopicOptions = {},
): TopicRecord[] {
  const { metadata, version } = clusterContext;
  checkOptions("the options of createTopic()", options, ["dispatch", "partitions", "intent"]);
  const { partitions } = options;
  if (options.intent !== undefined) {
    checkOneOf("intent", options.intent, intentNames);
    if (!hasFeature(version, "intents")) {
      throw optionError("intent", `requires Danube 0.17 or later; the emulated version is ${version}`);
    }
    if (options.dispatch !== undefined) {
      throw optionError("intent", 'cannot be combined with "dispatch"; specify only one', "dispatch");
    }
  }
  const intent = options.intent && resolveIntent(options.intent);
  const { dispatch = intent?.reliable === false ? "non-reliable" : "reliable" } = options;
  checkOneOf("dispatch", dispatch, ["reliable", "non-reliable"]);
  if (partitions !== undefined) {
    checkInteger("partitions", partitions, 1);
  }
  checkFullName(clusterContext, topic);
  const names = partitions === undefined ? [topic] : partitionsOf(topic, partitions);
  return names.map((name) => {
    if (metadata.topics.has(name)) {
      throw new RangeError(`topic ${name} already exists`);
    }
    return addTopic(clusterContext, name, dispatch === "reliable", intent);
  });
}

export function partitionsOf(topic: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${topic}-part-${i}`);
}

/** Throws unless the topic name is fully qualified, as the admin API requires. */
export function checkFullName({ resolveTopicName, errors }: ClusterContext, topic: string): void {
  if (resolveTopicName(topic) !== topic) {
    throw errors.invalidName(topic);
  }
}

/** Adds a topic to the cluster metadata without creating a producer. */
export function addTopic(
  clusterContext: ClusterContext,
  topic: string,
  reliable: boolean,
  intent?: IntentSettings,
): TopicRecord {
  const request = {
    requestId: 0n,
    name: "test",
    topic,
    exclusive: false,
    dispatch: { reliable },
    // Brokers that store a schema with each topic require a schema for a new topic.
    schema: hasFeature(clusterContext.version, "inlineSchema")
      ? { name: "", type: Type.Bytes, definition: new Uint8Array() }
      : undefined,
    subject: undefined,
  };
  const record = createTopicRecord(clusterContext, request, intent);
  clusterContext.metadata.topics.set(topic, record);
  return record;
}
