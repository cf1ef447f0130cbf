import type { SubscriptionSample, TopicSample } from "../../backlog/metrics-page.ts";

/**
 * Tells which subscriptions exist. The metrics of a deleted one remain, and look like those of one that has stopped.
 * Only the topic's count falls, so the others are known to be deleted once that many have received messages.
 */
export class SubscriptionRoster {
  /** The subscriptions that have received a message since the count last changed. */
  readonly #receivers = new Set<string>();
  #previous: TopicSample | undefined;

  /** Returns the subscriptions that may exist. */
  update(sample: TopicSample): [name: string, sample: SubscriptionSample][] {
    const count = sample.subscriptionCount ?? Number.POSITIVE_INFINITY;
    // Too many receivers show that one subscription has replaced another.
    if (sample.subscriptionCount !== this.#previous?.subscriptionCount || this.#receivers.size > count) {
      this.#receivers.clear();
      this.#previous = sample;
    }
    const active = [...sample.subscriptions].filter(([, { isActive }]) => isActive);
    for (const [name, { delivered }] of active) {
      if (delivered > (this.#previous?.subscriptions.get(name)?.delivered ?? 0)) {
        this.#receivers.add(name);
      }
    }
    this.#previous = sample;
    const confirmed = active.filter(
      ([name, { delivered, published }]) => this.#receivers.has(name) || (delivered > 0 && delivered === published),
    );
    return confirmed.length >= count ? confirmed : active;
  }
}
