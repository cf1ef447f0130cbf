// Limits in-flight requests, because Danube 0.17 and earlier lose messages when a subscription lags by more than 256
// messages. Requests to an unavailable service hold their slots until they time out, so the second and third tiers
// reserve capacity for requests to other services.

/**
 * Concurrency tiers. A request may start if, in any tier, its topic has fewer than `perTopic` requests in flight and
 * all topics together have fewer than `total`.
 */
const tiers = [
  { perTopic: 200, total: 200 },
  { perTopic: 50, total: 250 },
  { perTopic: 5, total: Number.POSITIVE_INFINITY },
] as const;

interface TopicSlots {
  readonly inFlight: Set<string>;
  /** The callbacks that start waiting requests, oldest first. */
  readonly waiting: Map<string, () => void>;
  /** Yields the oldest of `waiting`. A new iterator would first step over the deleted entries, which is quadratic. */
  oldest?: Iterator<[id: string, start: () => void]>;
}

/** Limits the number of in-flight requests for one reply subscription. */
export class RequestSlots {
  readonly #topics = new Map<string, TopicSlots>();
  #total = 0;

  /** Returns a promise only if the request has to wait. */
  acquire(topic: string, id: string): Promise<void> | undefined {
    const slots: TopicSlots = this.#topics.get(topic) ?? { inFlight: new Set(), waiting: new Map() };
    this.#topics.set(topic, slots);
    if (!this.#hasCapacity(slots)) {
      return new Promise((start) => slots.waiting.set(id, start));
    }
    this.#occupy(slots, id);
    return undefined;
  }

  release(topic: string, id: string): void {
    const slots = this.#topics.get(topic);
    slots?.waiting.delete(id);
    if (!slots?.inFlight.delete(id)) {
      return;
    }
    this.#total--;
    if (slots.inFlight.size + slots.waiting.size === 0) {
      this.#topics.delete(topic);
    }
    const waiting = [...this.#topics.values()].filter((topicSlots) => topicSlots.waiting.size > 0);
    // Serve the topic with the fewest in-flight requests first.
    for (const topicSlots of waiting.sort((a, b) => a.inFlight.size - b.inFlight.size)) {
      while (topicSlots.waiting.size > 0 && this.#hasCapacity(topicSlots)) {
        topicSlots.oldest ??= topicSlots.waiting.entries();
        const [nextId, start] = topicSlots.oldest.next().value;
        topicSlots.waiting.delete(nextId);
        this.#occupy(topicSlots, nextId);
        start();
      }
    }
  }

  #hasCapacity({ inFlight }: TopicSlots): boolean {
    return tiers.some(({ perTopic, total }) => inFlight.size < perTopic && this.#total < total);
  }

  #occupy({ inFlight }: TopicSlots, id: string): void {
    inFlight.add(id);
    this.#total++;
  }
}
