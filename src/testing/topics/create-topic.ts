import { checkInteger, checkOneOf, checkOptions } from "../../lib/check.ts";
import { optionError } from "../../lib/error-details.ts";
import { intentNames, resolveIntent } from "../state/intents.ts";
import type { ClusterMetadata, TopicRecord } from "../state/metadata.ts";
import type { NewTopicOptions } from "../types.ts";
import { checkFullName } from "./topic-name.ts";
import { addTopic } from "./topic-record.ts";

/** Adds a topic, or its partitions, to the cluster metadata for `EmbeddedBroker.createTopic()`. */
export function createTopic(metadata: ClusterMetadata, topic: string, options: NewTopicOptions = {}): TopicRecord[] {
  checkOptions("the options of createTopic()", options, ["dispatch", "partitions", "intent"]);
  const { partitions } = options;
  if (options.intent !== undefined) {
    checkOneOf("intent", options.intent, intentNames);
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
  checkFullName(topic);
  const names = partitions === undefined ? [topic] : partitionsOf(topic, partitions);
  return names.map((name) => {
    if (metadata.topics.has(name)) {
      throw new RangeError(`topic ${name} already exists`);
    }
    return addTopic(metadata, name, dispatch === "reliable", intent);
  });
}

export function partitionsOf(topic: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${topic}-part-${i}`);
}
