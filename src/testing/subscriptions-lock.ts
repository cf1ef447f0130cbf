/** Emulates the lock that real brokers keep on the subscriptions of a topic. */
export class SubscriptionsLock {
  readonly #readers = new Set<Promise<unknown>>();
  readonly #writers = new Set<Promise<unknown>>();

  /** Delays Subscribe calls until `call` has settled. */
  holdShared<T>(call: Promise<T>): Promise<T> {
    return holding(this.#readers, call);
  }

  /**
   * Delays all calls that involve the topic's subscriptions until `call` has settled or its client has canceled it.
   */
  holdExclusive<T>(call: Promise<T>, canceled: Promise<unknown>): Promise<T> {
    void holding(this.#writers, Promise.race([Promise.allSettled([call]), canceled]));
    return call;
  }

  isHeldExclusively(): boolean {
    return this.#writers.size > 0;
  }

  /** Resolves when the current shared holders have released the lock. */
  sharedReleased(): Promise<unknown> {
    return Promise.allSettled(this.#readers);
  }

  /** Resolves when the lock has no exclusive holder. Returns `undefined` if it has none now, to save a microtask. */
  exclusiveReleased(): Promise<unknown> | undefined {
    return this.isHeldExclusively() ? Promise.all(this.#writers).then(() => this.exclusiveReleased()) : undefined;
  }
}

function holding<T>(holders: Set<Promise<unknown>>, call: Promise<T>): Promise<T> {
  const held = call.finally(() => holders.delete(held));
  holders.add(held);
  return held;
}
