import type { DanubeError } from "../../errors.ts";
import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import type { Cluster } from "../cluster.ts";
import type { Classification } from "../errors/error-table.ts";
import { type RecoveryOptions, recover } from "../errors/recovery.ts";
import type { Owner } from "../routing/ownership.ts";
import { pollDelayMs } from "../routing/redirects.ts";
import { hasCreatedTopic } from "../topics/topic-creations.ts";

/** How long to poll for the leader's assignment of a new topic. After that, the caller's retries report the delay. */
const assignmentTimeoutMs = 2_000;

/** A call that only a topic's owner can handle. */
export interface OwnerCall<T> extends Pick<RecoveryOptions, "wait"> {
  /** Name of the topic or partition. */
  topic: string;
  /** Stops the retries when aborted. */
  signal: AbortSignal;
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
  { topic, signal, needsLookup, call, classify, onRetry, wait }: OwnerCall<T>,
): Promise<T> {
  const { ownership, backoff, events } = cluster;
  let owner: Owner | undefined;
  const attempt = async () => {
    owner = undefined;
    if (needsLookup) {
      ownership.requireLookup(topic);
    }
    owner = await ownership.owner(topic, signal);
    return call(owner).catch(async (reason) => {
      if (!hasCreatedTopic(reason)) {
        throw reason;
      }
      // A backoff would overshoot the assignment, and report a healthy creation as a failure.
      owner = undefined;
      owner = await waitForAssignment(cluster, topic, signal);
      return call(owner);
    });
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

/**
 * Polls for the owner of a topic that has just been created. The owner is still unassigned if the wait expires. Rejects
 * like a lookup.
 */
export async function waitForAssignment({ ownership }: Cluster, topic: string, signal: AbortSignal): Promise<Owner> {
  const startedAt = now();
  for (;;) {
    const owner = await ownership.owner(topic, signal);
    const waitedMs = now() - startedAt;
    if (owner.assigned || waitedMs >= assignmentTimeoutMs) {
      return owner;
    }
    await sleep(pollDelayMs(waitedMs), signal);
  }
}
