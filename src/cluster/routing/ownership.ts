import type { DanubeError } from "../../errors.ts";
import type { EventLog } from "../../events.ts";
import { singleFlight } from "../../lib/single-flight.ts";
import { now } from "../../lib/time.ts";
import type { Sweeper } from "../../lib/timers.ts";
import type { Target } from "../connections/connection-pool.ts";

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
  /**
   * Whether the broker itself claimed the topic with a Connect response. If so, the lookup cannot have matched another
   * topic with a similar name.
   */
  readonly certain: boolean;
}

/** Looks up the broker that serves a topic. Rejects with `CallFailure`. */
export type Lookup = (topic: string, signal: AbortSignal) => Promise<Owner>;

/** The cache of topic owners. */
export interface Ownership {
  /**
   * Returns the owner from the cache or a lookup. Concurrent callers share one lookup per topic.
   *
   * A cached owner is used for only one second. A former owner that serves a topic with the same name prefix would
   * accept a new producer and reclaim the lost topic (see redirects.ts).
   */
  owner(topic: string, signal?: AbortSignal): Promise<Owner>;
  /** Records an owner that no broker has confirmed. `owner()` still performs a lookup for the topic. */
  suppose(owner: Owner): void;
  /** Records that the broker accepted a previously unassigned topic. Returns the owner to use from now on. */
  confirm(owner: Owner): Owner;
  /** Evicts a stale owner from the cache. Does nothing if the cached owner has already been replaced. */
  forget(owner: Owner, because: DanubeError): void;
  /** Keeps a topic in the cache until the returned function is called. */
  need(topic: string): () => void;
  status(): Owner[];
}

const trustMs = 1_000;

/** The cache entry of a topic. */
interface KnownOwner {
  owner: Owner | undefined;
  /** Time at which the owner was last found, on the monotonic clock. */
  foundAt: number;
  /** Number of evictions. The result of a lookup that started before an eviction is not cached. */
  forgotten: number;
  /** Number of producers and consumers that use the entry. */
  users: number;
}

/** The `foundAt` of an entry without a confirmed owner. */
const never = Number.NEGATIVE_INFINITY;

export function createOwnership(lookup: Lookup, events: EventLog, sweeper: Sweeper): Ownership {
  const topics = new Map<string, KnownOwner>();
  const flights = singleFlight<string, Owner>();

  function about(topic: string): KnownOwner {
    const known = topics.get(topic) ?? { owner: undefined, foundAt: never, forgotten: 0, users: 0 };
    topics.set(topic, known);
    return known;
  }

  async function find(topic: string, abandoned: AbortSignal): Promise<Owner> {
    events.tally.lookups++;
    const before = topics.get(topic)?.forgotten;
    const owner = await lookup(topic, abandoned);
    abandoned.throwIfAborted();
    // An unassigned topic is not cached: the next call creates it and repeats the lookup.
    return owner.assigned && topics.get(topic)?.forgotten === before ? remember(owner) : owner;
  }

  function remember(owner: Owner): Owner {
    const known = about(owner.topic);
    known.foundAt = now();
    if (known.users === 0) {
      sweeper.add(sweep);
    }
    if (known.owner && sameOwner(known.owner, owner)) {
      return known.owner;
    }
    known.owner = owner;
    events.emit({ type: "owner-found", topic: owner.topic, url: owner.target.url, brokerUrl: owner.brokerUrl });
    return owner;
  }

  /**
   * Evicts topics that have no producer or consumer. Recently looked-up topics are kept, since they may be used soon.
   */
  function sweep(): boolean {
    let waiting = false;
    for (const [topic, { users, foundAt }] of topics) {
      if (users === 0) {
        const old = now() - foundAt >= trustMs && topics.delete(topic);
        waiting ||= !old;
      }
    }
    return !waiting;
  }

  return {
    async owner(topic, signal) {
      const known = topics.get(topic);
      const fresh = known !== undefined && now() - known.foundAt < trustMs;
      return fresh && known.owner ? known.owner : flights(topic, (abandoned) => find(topic, abandoned), signal);
    },
    suppose(owner) {
      about(owner.topic).owner ??= owner;
    },
    confirm(owner) {
      const confirmed = owner.assigned ? owner : { ...owner, assigned: true };
      const known = topics.get(owner.topic)?.owner;
      return !known || sameOwner(known, confirmed) ? remember(confirmed) : confirmed;
    },
    forget(owner, because) {
      const known = topics.get(owner.topic);
      if (known?.owner === owner) {
        known.owner = undefined;
        known.foundAt = never;
        known.forgotten++;
        events.emit({ type: "owner-lost", topic: owner.topic, url: owner.target.url, error: because });
      }
    },
    need(topic) {
      about(topic).users++;
      let needed = true;
      return () => {
        if (needed) {
          needed = false;
          about(topic).users--;
          sweeper.add(sweep);
        }
      };
    },
    status: () => [...topics.values()].flatMap(({ owner }) => owner ?? []),
  };
}

function sameOwner(a: Owner, b: Owner): boolean {
  return a.target.url === b.target.url && a.target.behindProxy === b.target.behindProxy && a.brokerUrl === b.brokerUrl;
}
