import { topicPartitions } from "../../../gen/danube/danube_api_wire.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import type { BrokerClient } from "../connections/broker-client.ts";
import { directTarget } from "../connections/connection-pool.ts";
import { partitionIndexOf, partitionName, withoutPartition } from "../names/topic-name.ts";
import type { Seeds } from "../routing/seed-selector.ts";

/** A topic's partition layout: missing, non-partitioned or partitioned. */
export type TopicLayout = { kind: "none" } | { kind: "plain" } | { kind: "partitioned"; partitions: number };

/** Returns the number of partitions, or 0 for a non-partitioned or missing topic. */
export function partitionCount(layout: TopicLayout): number {
  return layout.kind === "partitioned" ? layout.partitions : 0;
}

/** Maximum number of partitions per topic. No cluster serves this many, so a larger count is a mistake. */
export const maxPartitions = 10_000;

/** Returns the name of a partition, or the topic name if `partition` is `undefined`. */
export function brokerTopicName(topic: string, partition: number | undefined): string {
  return partition === undefined ? topic : partitionName(topic, partition);
}

/** Returns the names of a topic's partitions in order, or only the topic name if the topic is not partitioned. */
export function brokerTopicNames(topic: string, partitions: number = 0): string[] {
  return partitions > 0 ? Array.from({ length: partitions }, (_, i) => partitionName(topic, i)) : [topic];
}

export interface LayoutLookupOptions {
  seeds: Seeds;
  brokers: BrokerClient;
  attemptTimeoutMs: number;
}

/** Queries the seeds for a topic's partition layout (TopicPartitions). Rejects with `CallFailure`. */
export function createLayoutLookup(options: LayoutLookupOptions) {
  return async (topic: string, signal: AbortSignal): Promise<TopicLayout> =>
    layoutOf(topic, await listNames(options, topic, signal));
}

/** Lists the topic itself if it exists, and otherwise all names that start with it. Rejects with `CallFailure`. */
export async function listNames(
  { seeds, brokers, attemptTimeoutMs }: LayoutLookupOptions,
  topic: string,
  signal: AbortSignal,
): Promise<string[]> {
  const limits = { timeoutMs: attemptTimeoutMs, signal };
  const query = (url: string) => brokers.unary(directTarget(url), topicPartitions, { topic }, limits);
  return (await seeds.query(query)).partitions;
}

/**
 * Derives a topic's partition layout from the names that a broker lists, ignoring other topics with the same prefix.
 * Throws a `CallFailure` if the count exceeds {@link maxPartitions}, because any client that may create topics could
 * have created a partition such as `-part-4000000000`.
 */
export function layoutOf(topic: string, names: readonly string[]): TopicLayout {
  const indexes = names
    .filter((name) => withoutPartition(name) === topic)
    .flatMap((name) => partitionIndexOf(name) ?? []);
  if (indexes.length > 0) {
    // Use the highest index, because an interrupted creation may leave gaps. Missing partitions are created on first
    // use.
    const partitions = indexes.reduce((highest, index) => Math.max(highest, index)) + 1;
    if (partitions > maxPartitions) {
      throw new CallFailure(
        "garbled",
        `partition ${partitionName(topic, partitions - 1)} exceeds the limit of ${maxPartitions} partitions per topic`,
      );
    }
    return { kind: "partitioned", partitions };
  }
  return names.includes(topic) ? { kind: "plain" } : { kind: "none" };
}
