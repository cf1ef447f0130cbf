import { TopicAdmin, type TopicInfo } from "../../gen/danube_admin/danube_admin_pb.ts";
import { DanubeError } from "../errors.ts";
import { checkString } from "../lib/check.ts";
import { withDetails } from "../lib/error-details.ts";
import type { TopicSummary } from "./admin.ts";
import type { AdminCalls } from "./calls.ts";
import { has } from "./errors.ts";

/** A topic or partition. `dispatch` is unknown if the caller may not list the namespace. */
export type TopicPart = Pick<TopicSummary, "topic"> & Partial<Pick<TopicSummary, "dispatch">>;

/** Upper bound on the time that a topic change takes to propagate through a cluster. */
export const newTopicMs = 500;

/** Validates a topic name leniently, so that topics whose names only brokers accept can still be deleted. */
export function checkName(topic: unknown): asserts topic is string {
  checkString("topic", topic);
  if (!/^\/[^/]*\//.test(topic)) {
    const invalidTopic = topic.slice(0, 200);
    const error = new TypeError(`"topic" must be "/namespace/topic"; received ${JSON.stringify(invalidTopic)}`);
    throw withDetails(error, { options: ["topic"], invalidTopic });
  }
}

export function namespaceOf(topic: string): string {
  return topic.split("/")[1] as string;
}

/** Lists the topics of a namespace, with one entry per partition. */
export async function topicsIn(calls: AdminCalls, namespace: string): Promise<TopicSummary[]> {
  const { topics } = await calls.call(TopicAdmin.method.listNamespaceTopics, { name: namespace }, namespace);
  // Brokers match the namespace by prefix.
  return topics.filter(({ name }) => namespaceOf(name) === namespace).map(summaryOf);
}

export function summaryOf({ name, brokerId, delivery }: TopicInfo): TopicSummary {
  return {
    topic: name,
    dispatch: delivery === "Reliable" ? "reliable" : "non-reliable",
    broker: brokerId || undefined,
  };
}

/** Returns the topic itself, or its partitions in order. Empty if the topic does not exist. */
export function partsOf(topic: string, all: readonly TopicSummary[]): TopicSummary[] {
  const itself = all.filter((one) => one.topic === topic);
  return itself.length > 0
    ? itself
    : all
        .filter((one) => one.topic.startsWith(topic) && /^-part-\d+$/.test(one.topic.slice(topic.length)))
        .sort((a, b) => partition(a) - partition(b));
}

/**
 * Returns a topic, or its partitions and their dead-letter topics. Danube 0.17 or later names these dead-letter topics
 * like partitions, so a cluster can delete them only together with the partitions.
 */
export function deletedWith(topic: string, all: readonly TopicSummary[]): TopicSummary[] {
  const parts = partsOf(topic, all);
  return parts[0]?.topic === topic ? parts : [...parts, ...all.filter((one) => isDeadLetters(topic, one.topic))];
}

/** Whether `other` is the broker-created dead-letter topic of a partition of `topic`. */
export function isDeadLetters(topic: string, other: string): boolean {
  return other.startsWith(topic) && /^-part-\d+-dlq$/.test(other.slice(topic.length));
}

function partition({ topic }: TopicSummary): number {
  return Number(topic.slice(topic.lastIndexOf("-") + 1));
}

/**
 * Returns the topic itself, or its partitions in order. Rejects with `TOPIC_NOT_FOUND` if the topic does not exist. If
 * the caller is not permitted to list the namespace, returns the topic name unchecked.
 */
export async function findTopic(calls: AdminCalls, topic: string): Promise<TopicPart[]> {
  try {
    const parts = partsOf(topic, await topicsIn(calls, namespaceOf(topic)));
    if (parts.length === 0) {
      throw topicNotFound(topic);
    }
    return parts;
  } catch (error) {
    if (has(error, "PERMISSION_DENIED")) {
      return [{ topic }];
    }
    throw error;
  }
}

/** Lists the unique subscription names of the given topics or partitions. */
export async function subscriptionsOf({ call }: AdminCalls, parts: readonly { topic: string }[]): Promise<string[]> {
  const all = await Promise.all(
    parts.map(({ topic }) => call(TopicAdmin.method.listSubscriptions, { name: topic }, topic)),
  );
  // Brokers may repeat a name for each record that they store about the subscription.
  return [...new Set(all.flatMap(({ subscriptions }) => subscriptions))];
}

export function topicNotFound(topic: string): DanubeError {
  return new DanubeError("TOPIC_NOT_FOUND", `topic ${topic} not found`);
}
