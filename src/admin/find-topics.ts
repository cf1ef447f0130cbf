import { TopicAdmin, type TopicInfo } from "../../gen/danube_admin/danube_admin_pb.ts";
import { DanubeError } from "../errors.ts";
import { checkString } from "../lib/check.ts";
import { withDetails } from "../lib/error-details.ts";
import type { TopicSummary } from "./admin.ts";
import type { AdminCalls } from "./calls.ts";
import { has } from "./errors.ts";

/** Longer than it takes a topic to get about in a cluster. */
export const newTopicMs = 500;

/** Brokers accept more in a name than the client does, and what they have must be possible to delete. */
export function checkName(topic: unknown): asserts topic is string {
  checkString("topic", topic);
  if (!/^\/[^/]*\//.test(topic)) {
    const invalidTopic = topic.slice(0, 200);
    const error = new TypeError(`"topic" must be "/namespace/topic", not ${JSON.stringify(invalidTopic)}`);
    throw withDetails(error, { options: ["topic"], invalidTopic });
  }
}

export function namespaceOf(topic: string): string {
  return topic.split("/")[1] as string;
}

/** The topics of a namespace, partitions one by one. */
export async function topicsIn(calls: AdminCalls, namespace: string): Promise<TopicSummary[]> {
  const { topics } = await calls.call(TopicAdmin.method.listNamespaceTopics, { name: namespace }, namespace);
  // Brokers also name those of namespaces whose names begin so.
  return topics.filter(({ name }) => namespaceOf(name) === namespace).map(summaryOf);
}

export function summaryOf({ name, brokerId, delivery }: TopicInfo): TopicSummary {
  return {
    topic: name,
    dispatch: delivery === "Reliable" ? "reliable" : "non-reliable",
    broker: brokerId || undefined,
  };
}

/** The topic itself, or its partitions in order. Empty where there is none. */
export function partsOf(topic: string, all: readonly TopicSummary[]): TopicSummary[] {
  const itself = all.filter((one) => one.topic === topic);
  return itself.length > 0
    ? itself
    : all
        .filter((one) => one.topic.startsWith(topic) && /^-part-\d+$/.test(one.topic.slice(topic.length)))
        .sort((a, b) => partition(a) - partition(b));
}

/**
 * What is deleted with a topic. From 0.17 on brokers write the dead letters of a partition to a topic whose name says that it is one, and which
 * clusters delete only together with the partitions.
 */
export function deletedWith(topic: string, all: readonly TopicSummary[]): TopicSummary[] {
  const parts = partsOf(topic, all);
  return parts[0]?.topic === topic ? parts : [...parts, ...all.filter((one) => isDeadLetters(topic, one.topic))];
}

/** Whether brokers write the dead letters of one of its partitions there. */
export function isDeadLetters(topic: string, other: string): boolean {
  return other.startsWith(topic) && /^-part-\d+-dlq$/.test(other.slice(topic.length));
}

function partition({ topic }: TopicSummary): number {
  return Number(topic.slice(topic.lastIndexOf("-") + 1));
}

/**
 * The topic itself, or its partitions in order. Rejects with `TOPIC_NOT_FOUND`. Who may manage the topic, and not look into its namespace,
 * gets it as it was named.
 */
export async function findTopic(calls: AdminCalls, topic: string): Promise<{ topic: string }[]> {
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

/** The names of the subscriptions of topics or partitions, each once. */
export async function subscriptionsOf({ call }: AdminCalls, parts: readonly { topic: string }[]): Promise<string[]> {
  const all = await Promise.all(
    parts.map(({ topic }) => call(TopicAdmin.method.listSubscriptions, { name: topic }, topic)),
  );
  // Brokers may name one again for each thing that they keep of it.
  return [...new Set(all.flatMap(({ subscriptions }) => subscriptions))];
}

export function topicNotFound(topic: string): DanubeError {
  return new DanubeError("TOPIC_NOT_FOUND", `there is no topic ${topic}`);
}
