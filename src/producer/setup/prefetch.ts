import type { Cluster } from "../../cluster/cluster.ts";
import type { Owner } from "../../cluster/routing/ownership.ts";

/**
 * Looks up the owners of topics or partitions early, which fills the owner cache. Never rejects, because the step that
 * needs an owner repeats a failed lookup, and handles the failure.
 */
export function prefetchOwners(
  { ownership }: Cluster,
  names: readonly string[],
  signal: AbortSignal,
): Promise<(Owner | undefined)[]> {
  return Promise.all(names.map((name) => ownership.owner(name, signal).catch(() => undefined)));
}
