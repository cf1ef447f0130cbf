import { unlessAborted } from "../../lib/abort.ts";
import { setBounded } from "../../lib/bounded-collections.ts";
import { createKeyedLock, type KeyedLock } from "../../lib/keyed-lock.ts";
import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import { classify } from "../errors/error-table.ts";
import { withoutPartition } from "../names/topic-name.ts";

/** Whether a cluster has responded that the call has created the topic, which must now be looked up again. */
export function hasCreatedTopic(reason: unknown): boolean {
  return reason instanceof CallFailure && /metadata was created/i.test(reason.message);
}

/**
 * Ensures that only one producer of a client creates a given topic at a time. In Danube 0.15.1 and earlier, a second
 * creation request that arrives before the topic's metadata is visible assigns the topic to a second broker, and both
 * brokers then serve the topic.
 */
export interface TopicCreations {
  /**
   * Held during a Subscribe, under the key `${topic} ${subscription}`, because overlapping first Subscribe calls replace
   * each other's subscription.
   */
  readonly lock: KeyedLock;
  /**
   * Runs `operation`, unless a creation of the topic is in flight or has just finished. In that case, waits briefly and
   * rejects with a `CallFailure` of kind `"refused"`, so that the caller repeats its lookup.
   */
  attempt<T>(topic: string, operation: () => Promise<T>, signal: AbortSignal): Promise<T>;
  /** Releases the creation lock of a topic. Called once a broker serves the topic. */
  markServed(topic: string): void;
  /**
   * Records that a request to create a topic or partition is being sent. Its response may never arrive, so it counts as
   * created unless the returned function receives a rejection.
   */
  markRequested(name: string): (reason: unknown) => void;
  /** Records that a call outside of any setup has created the topic or partition `name`. The next setup finishes it. */
  markCreated(plan: TopicPlan, name: string): void;
  /** Records that a running setup has found an existing topic without one of its subscriptions. */
  markIncomplete(topic: string): void;
  /** Whether a running setup has yet to create subscriptions that the topic lacks. */
  isCreatingSubscriptions(topic: string): boolean;
  /**
   * Holds `key` for `ms` milliseconds from now, or until the returned function is called. A topic's hold makes its new
   * producers wait, and that of a topic and subscription makes other setups wait for the subscription's creation.
   */
  hold(key: string, ms: number): () => void;
  isHeld(key: string): boolean;
  /**
   * Runs the setup of a topic, whose progress it shares with concurrent setups. If the setup fails, later setups
   * continue from that progress, until each of its subscriptions has been part of a successful one.
   */
  track<T>(plan: TopicPlan, setUp: (progress: SetupProgress) => Promise<T>): Promise<T>;
  /** Whether this client has created the topic, or one of its partitions, and has not finished its setup. */
  isUnfinished(topic: string): boolean;
  /** The partition count with which this client began to create an unfinished topic. */
  plannedPartitions(topic: string): number | undefined;
}

/** What the setup of a topic is to create. */
export interface TopicPlan {
  readonly topic: string;
  readonly partitions: number | undefined;
  readonly subscriptions: readonly string[];
}

/** A live view of what the client's setups have done for a topic. */
export interface SetupProgress {
  /** The topic or partitions that this client has created. */
  readonly created: ReadonlySet<string>;
  /** The subscriptions that have been part of a successful setup since then. */
  readonly provided: ReadonlySet<string>;
}

interface TopicSetup extends SetupProgress {
  readonly created: Set<string>;
  readonly provided: Set<string>;
  /** A plan stays here if its Worker request ends, so a wait for it must be bounded. */
  readonly running: Set<TopicPlan>;
  isIncomplete?: boolean;
  /** The subscriptions that are still owed. */
  readonly subscriptions: Set<string>;
  partitions?: number | undefined;
}

/** Holds only plain data, so that the requests of a Cloudflare Worker can share it. */
export interface CreationState {
  /** Maps each topic to the expiry time of its creation lock, on the monotonic clock. */
  readonly locks: Map<string, number>;
  /** The setups that have started and not succeeded, by topic. */
  readonly setups: Map<string, TopicSetup>;
  /** Maps each key to the end of its hold, on the monotonic clock. */
  readonly holds: Map<string, number>;
}

export function createCreationState(): CreationState {
  return { locks: new Map(), setups: new Map(), holds: new Map() };
}

/** Bounds memory if the setups of ever new topics fail. */
const maxSetups = 10_000;
/** Maximum duration of a creation lock, because a Cloudflare Worker request may end without releasing its lock. */
export const maxLockMs = 10_000;
const pollMs = 50;
/** How long a new topic's metadata may take to reach the other brokers. */
const replicationMs = 1_000;
const minSweepSize = 16;

export function createTopicCreations({ locks, setups, holds }: CreationState = createCreationState()): TopicCreations {
  const inFlight = new Map<string, Promise<unknown>>();

  // The map size at which expired entries are removed. Removing them on every call would be slow when many topics are
  // created concurrently.
  let sweepThreshold = minSweepSize;

  function reserve(topic: string, ms: number): void {
    const time = now();
    if (locks.size >= sweepThreshold) {
      for (const [name, expiresAt] of locks) {
        if (expiresAt <= time) {
          locks.delete(name);
        }
      }
      sweepThreshold = Math.max(minSweepSize, 2 * locks.size);
    }
    locks.set(topic, time + ms);
  }

  function isRecent(topic: string): boolean {
    return now() < (locks.get(topic) ?? 0);
  }

  function isUnfinished(topic: string): boolean {
    return Boolean(setups.get(topic)?.created.size);
  }

  function register({ topic, partitions, subscriptions }: TopicPlan): TopicSetup {
    const setup: TopicSetup = setups.get(topic) ?? {
      created: new Set(),
      provided: new Set(),
      running: new Set(),
      subscriptions: new Set(),
    };
    setBounded(setups, topic, setup, maxSetups);
    if (setup.created.size === 0) {
      setup.partitions = partitions;
    }
    for (const name of subscriptions) {
      setup.subscriptions.add(name);
    }
    return setup;
  }

  return {
    lock: createKeyedLock(),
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
          locks.delete(topic);
          return created;
        } catch (reason) {
          if (hasCreatedTopic(reason)) {
            reserve(topic, replicationMs);
          } else {
            locks.delete(topic);
          }
          throw reason;
        } finally {
          inFlight.delete(topic);
        }
      }
      throw new CallFailure("refused", `${topic} is being created`);
    },
    markServed: (topic) => void locks.delete(topic),
    markRequested(name) {
      // A rejection says nothing about an earlier request.
      const affected = [name, withoutPartition(name)]
        .flatMap((topic) => setups.get(topic) ?? [])
        .filter(({ created }) => !created.has(name));
      for (const { created, provided } of affected) {
        created.add(name);
        provided.clear();
      }
      return (reason) => {
        for (const { created } of isRejection(reason, name) ? affected : []) {
          created.delete(name);
        }
      };
    },
    markCreated(plan, name) {
      register(plan).created.add(name);
    },
    markIncomplete(topic) {
      const setup = setups.get(topic);
      if (setup) {
        setup.isIncomplete = true;
      }
    },
    isCreatingSubscriptions(topic) {
      const setup = setups.get(topic);
      if (!setup || !(setup.isIncomplete || isUnfinished(topic))) {
        return false;
      }
      return [...setup.running].some(({ subscriptions }) => subscriptions.some((name) => !setup.provided.has(name)));
    },
    hold(key, ms) {
      const endsAt = now() + ms;
      setBounded(holds, key, endsAt, maxSetups);
      return () => {
        // An expired hold may have a successor.
        if (holds.get(key) === endsAt) {
          holds.delete(key);
        }
      };
    },
    isHeld(key) {
      if ((holds.get(key) ?? 0) <= now()) {
        holds.delete(key);
      }
      return holds.has(key);
    },
    async track(plan, setUp) {
      const setup = register(plan);
      setup.running.add(plan);
      const result = await setUp(setup).finally(() => setup.running.delete(plan));
      for (const name of plan.subscriptions) {
        setup.subscriptions.delete(name);
        setup.provided.add(name);
      }
      if (setup.subscriptions.size === 0 && setups.get(plan.topic) === setup) {
        setups.delete(plan.topic);
      }
      return result;
    },
    isUnfinished,
    plannedPartitions: (topic) => (isUnfinished(topic) ? setups.get(topic)?.partitions : undefined),
  };
}

/** Whether a failed creation has left no new topic. One that lost to a concurrent creation has left one. */
function isRejection(reason: unknown, name: string): boolean {
  if (!(reason instanceof CallFailure)) {
    return false;
  }
  if (reason.kind !== "status") {
    return classify("SendMessage", reason, name).error.outcome === "not-sent";
  }
  const isConcurrent = reason.message.includes(`'${name}' already exists`);
  return !isConcurrent && classify("CreateProducer", reason, name).action !== "locate";
}
