import { checkString } from "../../lib/check.ts";
import { argumentError, withDetails } from "../../lib/error-details.ts";

/** The hint for a topic name that passes {@link checkTopic} but is rejected by a broker. */
export const nameHint = "topic names with dots or more than two segments require Danube 0.17 or later";

// Danube 0.17 or later writes the dead letters of a partition to a topic that ends in `-part-0-dlq`.
const topicPattern = /^(?!.*-part-(?!\d+-dlq$))(\/(?!\.\.?(\/|$))[\w.-]+){2,}$/;

/**
 * Validates a topic name. The check is stricter than that of brokers, which accept non-ASCII letters but later fail on
 * some of them, and which treat every name that contains `-part-` as a partition. Dots and more than two segments pass
 * this check, but require Danube 0.17 or later.
 */
export function checkTopic(topic: unknown): asserts topic is string {
  checkString("topic", topic);
  if (!topicPattern.test(topic)) {
    throw invalidTopicError(topic, '/namespace/topic (letters, digits, "_" and "-", without "-part-")');
  }
}

/** Creates the error for a topic name that does not have `format`. */
export function invalidTopicError(topic: string, format: string): TypeError {
  const invalidTopic = topic.slice(0, 200);
  const suggestion = suggestTopic(invalidTopic);
  const caveat = invalidTopic.includes(".") ? ` (${nameHint})` : "";
  const hint = suggestion === undefined ? "" : `; did you mean "${suggestion}"?${caveat}`;
  const error = argumentError(`"topic" must be ${format}, not ${JSON.stringify(invalidTopic)}${hint}`);
  return withDetails(error, { options: ["topic"], invalidTopic });
}

/** Completes a topic name that lacks only its namespace or its leading slash. */
export function suggestTopic(topic: string): string | undefined {
  const path = topic.replace(/^\//, "");
  const suggestion = path.includes("/") ? `/${path}` : `/default/${path}`;
  return topicPattern.test(suggestion) ? suggestion : undefined;
}

/** Returns the broker-side name of the partition with the given index. */
export function partitionName(topic: string, index: number): string {
  return `${topic}-part-${index}`;
}

/** Returns the topic that a partition belongs to. Returns any other name unchanged. */
export function withoutPartition(name: string): string {
  return name.replace(/-part-\d+$/, "");
}

/** Returns the index in the name of a partition, or `undefined` for any other name. */
export function partitionIndexOf(name: string): number | undefined {
  const match = /-part-(\d+)$/.exec(name);
  return match ? Number(match[1]) : undefined;
}
