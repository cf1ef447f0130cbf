import { now } from "../../lib/time.ts";

// A cluster assigns a topic twice if two creations overlap, and the owners load it up to 500 ms apart. Until both have
// loaded it, a seed's response to a lookup can change. A client that uses the first response would then publish to
// another log than its consumers read.
//
// A topic also looks new if it is moving at its first lookup, or if its name is the end of another topic's name.
//
// | State   | Entered when                                    | Effect in a cluster                               |
// | ------- | ----------------------------------------------- | ------------------------------------------------- |
// | missing | There is a sign that the topic is new           | Its owner is not cached                           |
// | loaded  | An owner first claims the topic                 | Consumers without a reliable `create` attach      |
// | settled | A lookup starts `settleMs` after that, or later | Producers register, and consumers attach or move  |

/** How long the assignment of a new topic may still change after an owner has loaded it. */
export const settleMs = 1_000;
/** After this time, a sign that a topic was new says nothing about it. */
const signTtlMs = 10_000;

interface NewTopic {
  readonly expiresAt: number;
  /** When the topic was first found loaded. */
  loadedAt: number | undefined;
  /** The advertised name of the broker that last claimed the topic. */
  claimedBy?: string;
  isSettled: boolean;
  readonly wasMissing?: true;
}

/**
 * The topics and partitions that a client has found new. Holds only plain data, so that the requests of a Worker can
 * share it. Times are on the monotonic clock.
 */
export class NewTopics {
  /** Whether a broker has responded as only a cluster does. A standalone broker has no assignments to wait for. */
  isCluster: boolean = false;
  /** In the order of their expiry. */
  readonly #topics = new Map<string, NewTopic>();

  /** Records that the topic does not exist yet. If it had settled before, it has been deleted since. */
  markMissing(topic: string): void {
    this.#topics.delete(topic);
    this.#dropExpired();
    this.#topics.set(topic, { expiresAt: now() + signTtlMs, loadedAt: undefined, isSettled: false, wasMissing: true });
  }

  /** Records a sign that an existing topic is new. Further signs do not restart its wait. */
  suspect(topic: string, loadedAt?: number): void {
    if (!this.has(topic)) {
      this.#topics.set(topic, { expiresAt: now() + signTtlMs, loadedAt, isSettled: false });
    }
  }

  /** Whether the topic was recently found new, even if it has settled since. */
  has(topic: string): boolean {
    return this.#find(topic) !== undefined;
  }

  /** Like `has`, but excludes a topic that is only suspected to be new, and may have moved instead. */
  wasMissing(topic: string): boolean {
    return this.#find(topic)?.wasMissing === true;
  }

  isUnsettled(topic: string): boolean {
    return this.#find(topic)?.isSettled === false;
  }

  /** Whether the topic's owner must be looked up again before it is used. */
  mayChangeOwner(topic: string): boolean {
    return this.isCluster && this.isUnsettled(topic);
  }

  /** Records that an owner has loaded the topic. Returns the time from which a lookup can be trusted. */
  markLoaded(topic: string, brokerUrl: string): number {
    const entry = this.#find(topic);
    if (!entry || !this.mayChangeOwner(topic)) {
      return Number.NEGATIVE_INFINITY;
    }
    entry.loadedAt ??= now();
    entry.claimedBy = brokerUrl;
    return this.settledAt(topic);
  }

  /** Whether the broker has claimed the topic while it was new. */
  isClaimedBy(topic: string, brokerUrl: string): boolean {
    return this.#find(topic)?.claimedBy === brokerUrl;
  }

  /** When the wait for the topic ends or has ended. Returns negative infinity if the topic has no wait. */
  settledAt(topic: string): number {
    const loadedAt = this.isCluster ? this.#find(topic)?.loadedAt : undefined;
    return (loadedAt ?? Number.NEGATIVE_INFINITY) + settleMs;
  }

  markSettled(topic: string): void {
    const entry = this.#find(topic);
    if (entry) {
      entry.isSettled = true;
    }
  }

  #find(topic: string): NewTopic | undefined {
    this.#dropExpired();
    return this.#topics.get(topic);
  }

  #dropExpired(): void {
    for (const [name, { expiresAt }] of this.#topics) {
      if (expiresAt > now()) {
        break;
      }
      this.#topics.delete(name);
    }
  }
}
