import type { DanubeError } from "../../errors.ts";
import { now } from "../../lib/time.ts";
import type { Cluster } from "../cluster.ts";
import type { Classification } from "../errors/error-table.ts";
import { type RecoveryOptions, recover } from "../errors/recovery.ts";
import type { Owner } from "../routing/ownership.ts";

/** A call that only a topic's owner can handle. */
export interface OwnerCall<T> extends Pick<RecoveryOptions, "wait"> {
  /** Name of the topic or partition. */
  topic: string;
  /** Stops the retries when aborted. */
  signal: AbortSignal;
  /** Whether the call waits until a new topic has settled; see routing/new-topics.ts. */
  needsSettledOwner?: boolean | undefined;
  /** Whether consecutive requests must reach the same broker; see `Ownership.requireLookup`. */
  needsLookup?: boolean;
  /** Sends the call to the currently known owner. */
  call(owner: Owner): Promise<T>;
  /** Classifies a failure. `owner` is `undefined` if the lookup failed. */
  classify(reason: unknown, owner: Owner | undefined): Classification;
  /** Called before each backoff delay. */
  onRetry?(error: DanubeError): void;
}

/** Calls the topic's owner and retries transient failures, following the topic if it moves. */
export function retryOnOwner<T>(
  cluster: Cluster,
  { topic, signal, needsSettledOwner, needsLookup, call, classify, onRetry, wait }: OwnerCall<T>,
): Promise<T> {
  const { ownership, backoff, events } = cluster;
  let owner: Owner | undefined;
  const attempt = async () => {
    owner = undefined;
    if (needsLookup) {
      ownership.requireLookup(topic);
    }
    owner = await (needsSettledOwner ? findSettledOwner(cluster, topic, signal) : ownership.owner(topic, signal));
    return call(owner);
  };
  return recover(attempt, {
    backoff,
    events,
    topic,
    signal,
    classify: (reason) => classify(reason, owner),
    invalidateRoute: (error) => owner && ownership.invalidate(owner, error),
    onRetry,
    wait,
  });
}

/** Looks up a topic's owner. If the topic is new, waits until it has settled, and looks again. Does not retry. */
export async function findSettledOwner(
  { ownership, newTopics, waits }: Cluster,
  topic: string,
  signal: AbortSignal,
): Promise<Owner> {
  for (;;) {
    const startedAt = now();
    const owner = await ownership.owner(topic, signal);
    if (!owner.assigned || !newTopics.mayChangeOwner(topic)) {
      return owner;
    }
    await waits.until(topic, newTopics.settledAt(topic), signal, now() - startedAt);
  }
}
