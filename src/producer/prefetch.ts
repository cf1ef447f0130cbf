import type { Cluster } from "../cluster/cluster.ts";
import { findShape } from "../cluster/find-shape.ts";
import type { Owner } from "../cluster/ownership.ts";
import type { TopicShape } from "../cluster/topic-shape.ts";

// Read-only calls that start before the step that needs them, to save its round trip. They never reject: if one fails,
// that step makes the call again, and retries or reports the failure.

/** Looks up the owners of topics or partitions, which also fills the owner cache. */
export function prefetchOwners(
  { ownership }: Cluster,
  names: readonly string[],
  signal: AbortSignal,
): Promise<(Owner | undefined)[]> {
  return Promise.all(names.map((name) => ownership.owner(name, signal).catch(() => undefined)));
}

/** Returns the partition layout of a topic. */
export type ShapeQuery = (signal: AbortSignal) => Promise<TopicShape>;

/**
 * Starts querying a topic's partition layout. The returned function reuses the response only if it lists partitions:
 * another client may be creating the topic, so any other response may be out of date by then.
 */
export function prefetchShape(cluster: Cluster, topic: string, signal: AbortSignal): ShapeQuery {
  const prefetched = cluster.shape(topic, signal).catch(() => undefined);
  return async (signal) => {
    const shape = await prefetched;
    return shape?.kind === "partitioned" ? shape : findShape(cluster, topic, signal);
  };
}
