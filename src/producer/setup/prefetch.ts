import type { Cluster } from "../../cluster/cluster.ts";
import { classify } from "../../cluster/errors/error-table.ts";
import { recover } from "../../cluster/errors/recovery.ts";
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

/** Awaits a lookup that was started early, and retries it as its failure allows. Rejects with `DanubeError`. */
export function finishLookup(
  { ownership, backoff, events }: Cluster,
  topic: string,
  started: Promise<Owner>,
  signal: AbortSignal,
): Promise<Owner> {
  let attempts = 0;
  const attempt = () => (attempts++ === 0 ? started : ownership.owner(topic, signal));
  return recover(attempt, {
    backoff,
    events,
    topic,
    signal,
    classify: (reason) => classify("TopicLookup", reason, topic),
  });
}
