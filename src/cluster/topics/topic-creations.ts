import { unlessAborted } from "../../lib/abort.ts";
import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import { CallFailure } from "../../transport/call-failure.ts";

/** Matches the broker error that means that a topic's metadata was created and the topic must be looked up again. */
const metadataCreatedPattern: RegExp = /metadata was created/i;

/**
 * Ensures that only one producer of a client creates a given topic at a time. In Danube 0.15.1 and earlier, a second
 * creation request that arrives before the topic's metadata is visible assigns the topic to a second broker, and both
 * brokers then serve the topic.
 */
export interface TopicCreations {
  /**
   * Runs `operation`, unless a creation of the topic is in flight or has just finished. In that case, waits briefly and
   * rejects with a `CallFailure` of kind `"refused"`, so that the caller repeats its lookup.
   */
  attempt<T>(topic: string, operation: () => Promise<T>, signal: AbortSignal): Promise<T>;
  /** Whether this client is creating the topic, or has just created it. */
  isRecent(topic: string): boolean;
  /** Releases the creation lock of a topic. Called once a broker serves the topic. */
  markServed(topic: string): void;
  /**
   * Runs `operation` with a live set of the topics and partitions that this client creates while `operation` is
   * running.
   */
  track<T>(operation: (created: ReadonlySet<string>) => Promise<T>): Promise<T>;
}

/**
 * Maps each topic to the expiry time of its creation lock, on the monotonic clock. It holds only plain data, so that
 * the requests of a Cloudflare Worker can share it.
 */
export type CreationState = Map<string, number>;

/** Maximum duration of a creation lock, because a Cloudflare Worker request may end without releasing its lock. */
const maxLockMs = 10_000;
const pollMs = 50;
/** How long a new topic's metadata may take to reach the other brokers. */
const settleMs = 1_000;
const minSweepSize = 16;

export function createTopicCreations(creationState: CreationState = new Map()): TopicCreations {
  const inFlight = new Map<string, Promise<unknown>>();
  const trackers = new Set<Set<string>>();

  // The map size at which expired entries are removed. Removing them on every call would be slow when many topics are
  // created concurrently.
  let sweepThreshold = minSweepSize;

  function reserve(topic: string, ms: number): void {
    const time = now();
    if (creationState.size >= sweepThreshold) {
      for (const [name, expiresAt] of creationState) {
        if (expiresAt <= time) {
          creationState.delete(name);
        }
      }
      sweepThreshold = Math.max(minSweepSize, 2 * creationState.size);
    }
    creationState.set(topic, time + ms);
  }

  function isRecent(topic: string): boolean {
    return now() < (creationState.get(topic) ?? 0);
  }

  function onCreated(topic: string): void {
    for (const created of trackers) {
      created.add(topic);
    }
  }

  return {
    async attempt(topic, operation, signal) {
      const pending = inFlight.get(topic);
      if (pending) {
        await unlessAborted(
          pending.catch(() => {}),
          signal,
        );
      } else if (isRecent(topic)) {
        // Another Cloudflare Worker request may hold the lock. Poll, because a promise of that request would never
        // settle if the request ended first.
        await sleep(pollMs, signal);
      } else {
        const creation = operation();
        inFlight.set(topic, creation);
        reserve(topic, maxLockMs);
        try {
          const created = await creation;
          creationState.delete(topic);
          onCreated(topic);
          return created;
        } catch (reason) {
          if (reason instanceof CallFailure && metadataCreatedPattern.test(reason.message)) {
            reserve(topic, settleMs);
            onCreated(topic);
          } else {
            creationState.delete(topic);
          }
          throw reason;
        } finally {
          inFlight.delete(topic);
        }
      }
      throw new CallFailure("refused", `${topic} is being created`);
    },
    isRecent,
    markServed: (topic) => void creationState.delete(topic),
    track(operation) {
      const created = new Set<string>();
      trackers.add(created);
      return operation(created).finally(() => trackers.delete(created));
    },
  };
}
