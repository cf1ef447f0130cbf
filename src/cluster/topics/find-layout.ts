import type { Cluster } from "../cluster.ts";
import { judge } from "../errors/error-table.ts";
import { recover } from "../errors/recovery.ts";
import type { TopicShape } from "./partition-layout.ts";

/** Looks up a topic's partition layout, retrying while brokers are unavailable. Rejects with `DanubeError`. */
export function findShape(
  { shape, backoff, events }: Cluster,
  topic: string,
  signal: AbortSignal,
): Promise<TopicShape> {
  return recover(() => shape(topic, signal), {
    backoff,
    events,
    topic,
    signal,
    judge: (reason) => judge("TopicPartitions", reason, topic),
  });
}
