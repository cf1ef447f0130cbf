import type { Cluster } from "../../cluster/cluster.ts";
import { findLayout } from "../../cluster/operations/find-layout.ts";
import type { Owner } from "../../cluster/routing/ownership.ts";
import { partitionCount, type TopicLayout } from "../../cluster/topics/partition-layout.ts";

// Read-only lookups that are started early, so that a later step does not have to wait for a round trip. These lookups
// never reject. If a lookup fails, the step that needs the result repeats the lookup and handles the failure.

/** Looks up the owners of topics or partitions, which also fills the owner cache. */
export function prefetchOwners(
  { ownership }: Cluster,
  names: readonly string[],
  signal: AbortSignal,
): Promise<(Owner | undefined)[]> {
  return Promise.all(names.map((name) => ownership.owner(name, signal).catch(() => undefined)));
}

export type PrefetchedLayout = Promise<TopicLayout | undefined>;

/**
 * Resolves with the topic's layout if the topic is partitioned, and with `undefined` otherwise. A missing or
 * non-partitioned result may be stale, because another client may be creating the topic.
 */
export function prefetchLayout({ queryLayout }: Cluster, topic: string, signal: AbortSignal): PrefetchedLayout {
  return queryLayout(topic, signal).then(
    (layout) => (layout.kind === "partitioned" ? layout : undefined),
    () => undefined,
  );
}

/**
 * Resolves with the number of partitions, or with 0 if the topic may have none. A topic that a broker has claimed under
 * its own name does not wait for the layout.
 */
export async function discoverPartitions(cluster: Cluster, topic: string, signal: AbortSignal): Promise<number> {
  if (cluster.ownership.latest(topic)?.isAuthoritative) {
    return 0;
  }
  const count = prefetchLayout(cluster, topic, signal).then((layout) => (layout ? partitionCount(layout) : 0));
  const owners = prefetchOwners(cluster, [topic], signal);
  return Promise.race([count, owners.then(([owner]) => (owner?.isAuthoritative ? 0 : count))]);
}

/** Returns the prefetched partition layout if there is one, and otherwise queries the broker. */
export async function resolveLayout(
  cluster: Cluster,
  topic: string,
  prefetched: PrefetchedLayout | undefined,
  signal: AbortSignal,
): Promise<TopicLayout> {
  return (await prefetched) ?? findLayout(cluster, topic, signal);
}
