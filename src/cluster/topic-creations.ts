import { unlessAborted } from "../lib/single-flight.ts";
import { sleep } from "../lib/sleep.ts";
import { now } from "../lib/time.ts";
import { CallFailure } from "../transport/call-failure.ts";

/** Of a topic that is in the brokers' records, and is to be looked up to be found. */
const isRecorded: RegExp = /metadata was created/i;

/**
 * Lets one of a client's producers at a time create a topic. Brokers up to 0.15.1 that are asked twice before they have
 * seen their own record of it give the topic to two brokers, and each then serves it.
 */
export interface TopicCreations {
  /**
   * Does `work`, unless a creation of the topic is under way, or was a moment ago: then waits a little and rejects with a `CallFailure`
   * that says that nothing was done; a lookup will know more by then.
   */
  attempt<T>(topic: string, work: () => Promise<T>, signal: AbortSignal): Promise<T>;
  /** A broker serves it: what is to be found of it is found. */
  served(topic: string): void;
  /** Runs `work`, which receives a growing set of the topics and partitions that this client creates meanwhile. */
  track<T>(work: (created: ReadonlySet<string>) => Promise<T>): Promise<T>;
}

/** Until when no other call creates a topic, in milliseconds since 1970: plain, for the requests of a Worker to share. */
export type CreationState = Map<string, number>;

/** A request of a Worker's may end in the middle of a creation, and never tell. */
const longestMs = 10_000;
const pollMs = 50;
/** A broker has written down that there is the topic: so long may another one not have heard of it. */
const settleMs = 1_000;
const sweepFrom = 16;

export function createTopicCreations(creationState: CreationState = new Map()): TopicCreations {
  const underWay = new Map<string, Promise<unknown>>();
  const trackers = new Set<Set<string>>();

  // With so many, those whose time is over are looked for: not each time, for many topics may be created at once.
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
        // Perhaps by another request: its promise would never come to an end here, if that request does first.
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
