import { sleep } from "../../lib/timers.ts";
import type { Cluster } from "../cluster.ts";
import { classify } from "../errors/error-table.ts";
import { recover } from "../errors/recovery.ts";
import { brokerTopicNames, partitionCount, type TopicLayout } from "../topics/partition-layout.ts";

/** How long another client may take to create the next partition of a topic. */
const partitionCreationMs = 1_000;

/** Looks up a topic's partition layout, retrying while brokers are unavailable. Rejects with `DanubeError`. */
export function findLayout(
  { queryLayout, backoff, events }: Cluster,
  topic: string,
  signal: AbortSignal,
): Promise<TopicLayout> {
  return recover(() => queryLayout(topic, signal), {
    backoff,
    events,
    topic,
    signal,
    classify: (reason) => classify("TopicPartitions", reason, topic),
  });
}

/**
 * Looks again at a topic that has fewer partitions than `expected`, for as long as their number grows. Another client
 * may be creating them.
 */
export async function waitForPartitions(
  cluster: Cluster,
  topic: string,
  layout: TopicLayout,
  expected: number,
  signal: AbortSignal,
): Promise<TopicLayout> {
  if (layout.kind !== "partitioned" || layout.partitions >= expected) {
    return layout;
  }
  await sleep(partitionCreationMs, signal);
  signal.throwIfAborted();
  const latest = await findLayout(cluster, topic, signal);
  if (partitionCount(latest) <= layout.partitions) {
    return latest;
  }
  return waitForPartitions(cluster, topic, latest, expected, signal);
}

/** Whether a partition was found new, in which case `partitions` may have been counted during the creation. */
export function hasNewPartition({ ownership }: Cluster, topic: string, partitions: number): boolean {
  return partitions > 0 && brokerTopicNames(topic, partitions).some(ownership.isNew);
}
