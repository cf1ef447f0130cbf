import type { DanubeError } from "../../errors.ts";
import type { Cluster } from "../cluster.ts";
import type { Classification } from "../errors/error-table.ts";
import { recover } from "../errors/recovery.ts";
import type { Owner } from "../routing/ownership.ts";

/** A call that only a topic's owner can handle. */
export interface OwnerCall<T> {
  /** Name of the topic or partition. */
  topic: string;
  /** Stops the retries when aborted. */
  signal: AbortSignal;
  /** Sends the call to the currently known owner. */
  call(owner: Owner): Promise<T>;
  /** Classifies a failure. `owner` is `undefined` if the lookup failed. */
  classify(reason: unknown, owner: Owner | undefined): Classification;
  /** Called before each backoff delay. */
  onRetry?(error: DanubeError): void;
}

/** Calls the topic's owner and retries transient failures, following the topic if it moves. */
export function retryOnOwner<T>(
  { ownership, backoff, events }: Cluster,
  { topic, signal, call, classify, onRetry }: OwnerCall<T>,
): Promise<T> {
  let owner: Owner | undefined;
  const attempt = async () => {
    owner = undefined;
    owner = await ownership.owner(topic, signal);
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
  });
}
