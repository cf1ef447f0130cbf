import { utf8 } from "../../lib/bytes.ts";
import { checkString } from "../../lib/check.ts";
import { optionError, withDetails } from "../../lib/error-details.ts";

// Names are converted to their canonical form where they enter the client, so all other code can compare them as text.

/** Describes the names that {@link isNameSegment} accepts. */
export const segmentFormat = 'letters, digits, "_", "-" and "."';

/** Whether `text` is a valid namespace, or a valid part of a topic name between two slashes. */
export function isNameSegment(text: string): boolean {
  if (/^[ -~]*$/.test(text)) {
    return /^(?!\.\.?$)[\w.-]+$/.test(text);
  }
  // biome-ignore lint/complexity/useRegexLiterals: an engine without Unicode tables would reject the whole module
  return new RegExp("^[\\p{Alphabetic}\\p{N}_.-]+$", "u").test(text);
}

/**
 * Returns the `/namespace/topic` that brokers resolve a name to, or `undefined` if they reject it. The leading slash is
 * optional, and a name of one segment is in the namespace `default`.
 */
export function canonicalTopic(name: string): string | undefined {
  const segments = name.trim().replace(/^\//, "").split("/");
  const namespace = segments.length === 1 ? "/default" : "";
  return segments.every(isNameSegment) ? `${namespace}/${segments.join("/")}` : undefined;
}

/** Returns the canonical name of a topic or of one of its partitions. Throws a `TypeError` that mentions `option`. */
export function parseTopicOrPartition(name: unknown, option: string = "topic"): string {
  checkString(option, name);
  const canonical = canonicalTopic(name);
  if (canonical === undefined) {
    const invalidTopic = name.slice(0, 200);
    const problem = `must be a name such as /namespace/topic (${segmentFormat}), not ${JSON.stringify(invalidTopic)}`;
    throw withDetails(optionError(option, problem), { options: [option], invalidTopic });
  }
  return canonical;
}

/**
 * Returns the canonical name of a whole topic. Rejects the name of a partition, because a client that creates
 * `orders-part-9` changes the partition count of `orders`, and with it the partition of each key.
 */
export function parseTopic(name: unknown, option: string = "topic"): string {
  const canonical = parseTopicOrPartition(name, option);
  if (partitionIndexOf(canonical) !== undefined) {
    const topic = withoutPartition(canonical).slice(0, 200);
    throw optionError(option, `must not end in -part-N, which names a partition; specify its topic, ${topic}`);
  }
  return canonical;
}

/** The limit of common file systems. */
const maxFileNameBytes = 255;

/**
 * Rejects a name that is too long for a reliable topic. Brokers would create such a topic, but could never load it,
 * because they name a directory after its namespace, and one after the rest of its name, with `%2F` for each slash.
 */
export function checkStorable(topic: string, partitions: number | undefined): void {
  const longest = partitions === undefined ? topic : partitionName(topic, partitions - 1);
  const [, namespace = "", ...segments] = longest.split("/");
  const bytes = Math.max(utf8.encode(namespace).length, utf8.encode(segments.join("%2F")).length);
  if (bytes > maxFileNameBytes) {
    throw optionError(
      "topic",
      `is too long for a reliable topic: brokers would need a directory name of ${bytes} bytes, and the limit is ${maxFileNameBytes}; use a shorter name`,
    );
  }
}

/** Returns the namespace in a canonical topic name. */
export function namespaceOf(topic: string): string {
  return topic.split("/")[1] as string;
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
