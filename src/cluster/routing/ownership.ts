import type { DanubeError } from "../../errors.ts";
import type { EventLog } from "../../events.ts";
import { singleFlight } from "../../lib/single-flight.ts";
import { now } from "../../lib/time.ts";
import type { Sweeper } from "../../lib/timers.ts";
import type { Target } from "../connections/connection-pool.ts";
import { partitionIndexOf, partitionName } from "../names/topic-name.ts";

/** The broker that serves a topic. */
export interface Owner {
  readonly topic: string;
  /** The destination of calls for the topic. */
  readonly target: Target;
  /** The broker's advertised name, which is part of every message ID. */
  readonly brokerUrl: string;
  /**
   * Whether a broker is known to serve the topic. If `false`, the topic does not exist or currently has no owner, and
   * `target` is a seed broker that can create the topic.
   */
  readonly assigned: boolean;
  /** Whether the broker itself claimed the topic in a lookup. A seed that has accepted a producer has not. */
  readonly isAuthoritative: boolean;
}

/**
 * Looks up the broker that serves a topic. Calls `onLoading` if that broker has yet to load it. Rejects with
 * `CallFailure`.
 */
export type Lookup = (topic: string, signal: AbortSignal, onLoading?: () => void) => Promise<Owner>;

/** The cache of topic owners. */
export interface Ownership {
  /**
   * Returns the owner from the cache or a lookup. Concurrent callers share one lookup per topic.
   *
   * A cached owner is used for only one second, because a topic that is called on its former owner may have been deleted,
   * or may be on its way back.
   */
  owner(topic: string, signal?: AbortSignal): Promise<Owner>;
  /** Returns the owner that was found last, however long ago. */
  latest(topic: string): Owner | undefined;
  /** Whether a recent lookup has found the topic missing or not yet loaded, as it does for a new or moving topic. */
  isNew(topic: string): boolean;
  /** Records an owner that no broker has confirmed. `owner()` still performs a lookup for the topic. */
  assume(owner: Owner): void;
  /** Records that the broker accepted a previously unassigned topic. Returns the owner to use from now on. */
  confirm(owner: Owner): Owner;
  /**
   * Makes `owner()` perform a lookup if none has named the cached owner. The target of such an owner is a seed, which
   * may be a proxy that passes each call to another broker.
   */
  requireLookup(topic: string): void;
  /** Evicts an owner from the cache. If a later lookup has found the same broker, only marks it as stale. */
  invalidate(owner: Owner, cause: DanubeError): void;
  /**
   * Makes `owner()` revalidate the cached owners of a topic and its partitions, because the topic may have just moved.
   * Returns the names whose owners were cached.
   */
  markStale(topic: string): string[];
  /** Keeps a topic in the cache until the returned function is called. */
  retain(topic: string): () => void;
  status(): Owner[];
}

const ownerTtlMs = 1_000;
const newTopicMs = 10_000;

/** The cache entry of a topic. */
interface OwnerEntry {
  owner: Owner | undefined;
  /** Time at which the owner was last found, on the monotonic clock. */
  foundAt: number;
  /** Time at which a lookup last found the topic missing or not yet loaded. */
  foundNewAt: number;
  /** Whether the owner must claim the topic again before it is used. */
  isStale: boolean;
  /** Whether the latest lookup found an owner. If not, the cached one is a seed that has accepted a producer. */
  wasAssigned: boolean;
  /** Number of evictions. The result of a lookup that started before an eviction is not cached. */
  evictions: number;
  /** Number of producers and consumers that use the entry. */
  refCount: number;
}

/** The `foundAt` of an entry without a confirmed owner. */
const neverFound = Number.NEGATIVE_INFINITY;

/** @param isServing Queries whether an owner still serves its topic. */
export function createOwnership(
  lookup: Lookup,
  events: EventLog,
  sweeper: Sweeper,
  isServing: (owner: Owner, signal: AbortSignal) => Promise<boolean> = async () => false,
): Ownership {
  const topics = new Map<string, OwnerEntry>();
  const shareLookup = singleFlight<string, Owner>();
  const shareRevalidation = singleFlight<Owner, boolean>();
  /** Exceeds the index of every cached partition. */
  let partitionLimit = 0;

  function getOrCreateEntry(topic: string): OwnerEntry {
    const entry = topics.get(topic) ?? {
      owner: undefined,
      foundNewAt: neverFound,
      foundAt: neverFound,
      isStale: false,
      wasAssigned: true,
      evictions: 0,
      refCount: 0,
    };
    topics.set(topic, entry);
    return entry;
  }

  /** Returns the topic's entry if its owner is recent enough to replace a lookup. */
  function recentEntry(topic: string): OwnerEntry | undefined {
    const entry = topics.get(topic);
    return entry && now() - entry.foundAt < ownerTtlMs ? entry : undefined;
  }

  /** Unlike a lookup, this takes one round trip and needs no seed. */
  async function revalidate(entry: OwnerEntry, owner: Owner, signal: AbortSignal): Promise<boolean> {
    const isValid = (await isServing(owner, signal)) && entry.owner === owner;
    if (isValid) {
      entry.isStale = false;
    }
    return isValid;
  }

  async function find(topic: string, signal: AbortSignal): Promise<Owner> {
    events.tally.lookups++;
    const evictionsBefore = topics.get(topic)?.evictions ?? 0;
    const owner = await lookup(topic, signal, () => markNew(topic));
    signal.throwIfAborted();
    if (!owner.assigned) {
      markNew(topic);
    }
    // An unassigned topic is not cached: the next call creates it and repeats the lookup.
    if (!owner.assigned || (topics.get(topic)?.evictions ?? 0) !== evictionsBefore) {
      return owner;
    }
    getOrCreateEntry(topic).wasAssigned = true;
    return cacheOwner(owner);
  }

  function markNew(topic: string): void {
    getOrCreateEntry(topic).foundNewAt = now();
    sweeper.add(sweep);
  }

  function cacheOwner(owner: Owner): Owner {
    const entry = getOrCreateEntry(owner.topic);
    entry.foundAt = now();
    entry.isStale = false;
    if (entry.refCount === 0) {
      sweeper.add(sweep);
    }
    if (entry.owner && isSameOwner(entry.owner, owner)) {
      return entry.owner;
    }
    entry.owner = owner;
    partitionLimit = Math.max(partitionLimit, (partitionIndexOf(owner.topic) ?? -1) + 1);
    events.emit({ type: "owner-found", topic: owner.topic, url: owner.target.url, brokerUrl: owner.brokerUrl });
    return owner;
  }

  /**
   * Evicts topics that have no producer or consumer. Recently looked-up topics are kept, since they may be used soon.
   */
  function sweep(): boolean {
    let hasUnusedEntries = false;
    for (const [topic, { refCount, foundAt }] of topics) {
      if (refCount === 0) {
        const isEvicted = now() - foundAt >= ownerTtlMs && topics.delete(topic);
        hasUnusedEntries ||= !isEvicted;
      }
    }
    return !hasUnusedEntries;
  }

  return {
    async owner(topic, signal) {
      const entry = recentEntry(topic);
      if (entry?.owner) {
        const { owner, isStale } = entry;
        if (!isStale || (await shareRevalidation(owner, (shared) => revalidate(entry, owner, shared), signal))) {
          return owner;
        }
      }
      return shareLookup(topic, (sharedSignal) => find(topic, sharedSignal), signal);
    },
    latest: (topic) => topics.get(topic)?.owner,
    isNew: (topic) => now() - (topics.get(topic)?.foundNewAt ?? neverFound) < newTopicMs,
    assume(owner) {
      getOrCreateEntry(owner.topic).owner ??= owner;
    },
    confirm(owner) {
      const confirmed = owner.assigned ? owner : { ...owner, assigned: true };
      const cached = topics.get(owner.topic)?.owner;
      if (cached && !isSameOwner(cached, confirmed)) {
        return confirmed;
      }
      getOrCreateEntry(owner.topic).wasAssigned &&= owner.assigned;
      return cacheOwner(confirmed);
    },
    requireLookup(topic) {
      const entry = topics.get(topic);
      if (entry && !entry.wasAssigned) {
        entry.foundAt = neverFound;
      }
    },
    invalidate(owner, cause) {
      const entry = topics.get(owner.topic);
      if (entry?.owner === owner) {
        entry.owner = undefined;
        entry.foundAt = neverFound;
        entry.evictions++;
        events.emit({ type: "owner-lost", topic: owner.topic, url: owner.target.url, error: cause });
      } else if (entry?.owner && isSameOwner(entry.owner, owner)) {
        entry.isStale = true;
      }
    },
    markStale(topic) {
      const length = partitionIndexOf(topic) === undefined ? partitionLimit : 0;
      const names = [topic, ...Array.from({ length }, (_, index) => partitionName(topic, index))].filter(recentEntry);
      for (const name of names) {
        getOrCreateEntry(name).isStale = true;
      }
      return names;
    },
    retain(topic) {
      getOrCreateEntry(topic).refCount++;
      let isRetained = true;
      return () => {
        if (isRetained) {
          isRetained = false;
          getOrCreateEntry(topic).refCount--;
          sweeper.add(sweep);
        }
      };
    },
    status: () => [...topics.values()].flatMap(({ owner }) => owner ?? []),
  };
}

function isSameOwner(a: Owner, b: Owner): boolean {
  return a.target.url === b.target.url && a.target.behindProxy === b.target.behindProxy && a.brokerUrl === b.brokerUrl;
}
