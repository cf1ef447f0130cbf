import type { Cluster } from "../cluster.ts";
import { classify } from "../errors/error-table.ts";
import { recover } from "../errors/recovery.ts";
import type { TopicLayout } from "../topics/partition-layout.ts";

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
