import type { Cluster } from "../cluster/cluster.ts";
import { findShape } from "../cluster/find-shape.ts";
import type { Owner } from "../cluster/ownership.ts";
import type { TopicShape } from "../cluster/topic-shape.ts";

// Read-only lookups that start early, so that the step that needs the result does not wait for a round trip. They never
// reject: if one fails, that step repeats the lookup and handles the failure.

/** Looks up the owners of topics or partitions, which also fills the owner cache. */
export function prefetchOwners(
  { ownership }: Cluster,
  names: readonly string[],
  signal: AbortSignal,
): Promise<(Owner | undefined)[]> {
  return Promise.all(names.map((name) => ownership.owner(name, signal).catch(() => undefined)));
}

export type PrefetchedShape = Promise<TopicShape | undefined>;

/**
 * Resolves to the topic's layout only if it is partitioned. Any other result may be stale, because another client may
 * be creating the topic.
 */
export function prefetchShape({ shape }: Cluster, topic: string, signal: AbortSignal): PrefetchedShape {
  return shape(topic, signal).then(
    (found) => (found.kind === "partitioned" ? found : undefined),
    () => undefined,
  );
}

/** Resolves to the prefetched layout, or queries it again. */
export async function currentShape(
  cluster: Cluster,
  topic: string,
  prefetched: PrefetchedShape | undefined,
  signal: AbortSignal,
): Promise<TopicShape> {
  return (await prefetched) ?? findShape(cluster, topic, signal);
}
