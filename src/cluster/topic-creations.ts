import { unlessAborted } from "../lib/single-flight.ts";
import { sleep } from "../lib/sleep.ts";
import { now } from "../lib/time.ts";
import { CallFailure } from "../transport/call-failure.ts";

/** Matches the error for a topic whose metadata now exists, but which needs another lookup. */
const isRecorded: RegExp = /metadata was created/i;

/**
 * Lets only one of a client's producers at a time create a topic. Brokers 0.15.1 and earlier assign the topic to two
 * brokers if a second request arrives before they have seen their own record of it, and both then serve it.
 */
export interface TopicCreations {
  /**
   * Runs `work`, unless a creation of the topic is in flight or has just finished. In that case, waits briefly and
   * rejects with a `CallFailure` of kind `"refused"`, so that the caller repeats its lookup.
   */
  attempt<T>(topic: string, work: () => Promise<T>, signal: AbortSignal): Promise<T>;
  /** Ends the reservation, because a broker now serves the topic. */
  served(topic: string): void;
  /** Runs `work`, which receives a growing set of the topics and partitions that this client creates meanwhile. */
  track<T>(work: (created: ReadonlySet<string>) => Promise<T>): Promise<T>;
}

/** When each topic's reservation ends, on the monotonic clock. Plain data, so that a Worker's requests can share it. */
export type CreationState = Map<string, number>;

/** Maximum duration of a reservation. A Worker request may end during a creation without releasing it. */
const longestMs = 10_000;
const pollMs = 50;
/** How long a new topic's metadata may take to reach the other brokers. */
const settleMs = 1_000;
const sweepFrom = 16;

export function createTopicCreations(creationState: CreationState = new Map()): TopicCreations {
  const underWay = new Map<string, Promise<unknown>>();
  const trackers = new Set<Set<string>>();

  // The size at which expired entries are removed. Not on every call, since many topics may be created concurrently.
  let sweepAt = sweepFrom;

  function reserve(topic: string, ms: number): void {
    const at = now();
    if (creationState.size >= sweepAt) {
      for (const [other, until] of creationState) {
        if (until <= at) {
          creationState.delete(other);
        }
      }
      sweepAt = Math.max(sweepFrom, 2 * creationState.size);
    }
    creationState.set(topic, at + ms);
  }

  function onCreated(topic: string): void {
    for (const created of trackers) {
      created.add(topic);
    }
  }

  return {
    async attempt(topic, work, signal) {
      const other = underWay.get(topic);
      if (other) {
        await unlessAborted(
          other.catch(() => {}),
          signal,
        );
      } else if (now() < (creationState.get(topic) ?? 0)) {
        // Poll, because the promise of another Worker request never settles if that request ends first.
        await sleep(pollMs, signal);
      } else {
        const creation = work();
        underWay.set(topic, creation);
        reserve(topic, longestMs);
        try {
          const created = await creation;
          creationState.delete(topic);
          onCreated(topic);
          return created;
        } catch (reason) {
          if (reason instanceof CallFailure && isRecorded.test(reason.message)) {
            reserve(topic, settleMs);
            onCreated(topic);
          } else {
            creationState.delete(topic);
          }
          throw reason;
        } finally {
          underWay.delete(topic);
        }
      }
      throw new CallFailure("refused", `${topic} is being created`);
    },
    served: (topic) => void creationState.delete(topic),
    track(work) {
      const created = new Set<string>();
      trackers.add(created);
      return work(created).finally(() => trackers.delete(created));
    },
  };
}
