import type { Cluster } from "../cluster/cluster.ts";
import type { Owner } from "../cluster/ownership.ts";
import { partitionCount } from "../cluster/topic-shape.ts";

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

/** Resolves to the topic's partition count, or to 0 if it has no partitions or the call fails. */
export function prefetchPartitionCount({ shape }: Cluster, topic: string, signal: AbortSignal): Promise<number> {
  return shape(topic, signal).then(partitionCount, () => 0);
}
