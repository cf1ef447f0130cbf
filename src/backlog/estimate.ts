// Estimates a backlog from two signals, each of which is often wrong alone:
//
// - Published minus delivered messages is always current. But it includes the messages from before the subscription,
//   those that the broker has lost, and those that a key filter skips.
// - The lag gauge is set every 500 ms. It is 0 until the first acknowledgement, and counts from the oldest
//   unacknowledged message, so it stays too high behind a parked message, and for good after a loss.

import type { SubscriptionSample } from "./metrics-page.ts";

/** Danube 0.16 and earlier skip a subscription's oldest messages beyond this backlog. */
export const brokerLimit = 256;
/** The lag gauge reflects everything that is older than this. */
export const gaugeDelayMs = 700;
/** How many unacknowledged messages a subscription can have, unless the broker is configured otherwise. */
const defaultWindowSize = 10;
/** A backlog below this may just consist of messages in flight. */
const smallBacklog = 32;

const undelivered = ({ published, delivered }: SubscriptionSample): number => published - delivered;

/** A lag of 0 counts only after more deliveries than the window holds, which show that the subscription acknowledges. */
function meaningfulLag({ lag, delivered }: SubscriptionSample): number | undefined {
  return lag === 0 && delivered <= defaultWindowSize ? undefined : lag;
}

/** Whether a running consumer's key filter would give this sample, as would a consumer that has never acknowledged. */
export function mayBeFilter(sample: SubscriptionSample): boolean {
  return sample.lag === 0 && meaningfulLag(sample) === undefined;
}

/** Returns the lower of the two signals. Both can be too high. */
function upperBound(sample: SubscriptionSample): number {
  return Math.max(0, Math.min(undelivered(sample), meaningfulLag(sample) ?? Number.POSITIVE_INFINITY));
}

/** Estimates a backlog from only two samples, between which the gauge was due to be set. */
export function estimatedLag(before: SubscriptionSample, after: SubscriptionSample): number | undefined {
  // More deliveries than messages show that the counters lack a backlog that has moved here with the topic.
  if (undelivered(after) < 0) {
    return meaningfulLag(after);
  }
  // The gauge stops while a subscription is blocked, or is key-shared and has no consumer.
  const isGaugeFrozen =
    after.published > before.published && after.delivered === before.delivered && after.lag === before.lag;
  return isGaugeFrozen ? undelivered(after) : upperBound(after);
}

/** Returns the lag if the counters confirm it. The gauge must have been set between the two samples. */
export function confirmedLag(before: SubscriptionSample, after: SubscriptionSample): number | undefined {
  const lag = meaningfulLag(after);
  const min = before.published - after.delivered;
  const max = after.published - before.delivered + defaultWindowSize;
  return lag !== undefined && lag >= min && lag <= max ? lag : undefined;
}

/** Follows one subscription's backlog through a series of samples. The counters give its changes, and the gauge its start. */
export class BacklogEstimate {
  /** The part of the backlog that has built up during the series. It is 0 for a consumer that has caught up. */
  growth = 0;
  /** When the subscription last received a message, or had none waiting. */
  progressedAt: number;
  /** Whether the subscription has received a message during the series. */
  hasReceived = false;
  /** The part that is older. Only the gauge shows it, so a parked message inflates it. */
  #older = 0;
  /** The number of undelivered messages at which `growth` is 0. */
  #floor: number;
  #latest: SubscriptionSample;
  readonly #startedAt: number;
  #sampledAt: number;
  /** Since when `growth` has certainly not been small, and the gauge has had a value. */
  #behindSince: number;
  /** Number of times that the gauge has disproved `growth`. */
  #corrections = 0;
  #isFiltered = false;

  /** @param recentSends Number of latest messages that a new subscription must be assumed to have been promised. */
  constructor(sample: SubscriptionSample, time: number, recentSends: number) {
    const isNew = sample.delivered <= defaultWindowSize;
    this.#floor = isNew ? sample.published - recentSends : undelivered(sample);
    this.#latest = { ...sample, lag: undefined };
    this.progressedAt = time;
    this.#startedAt = time;
    this.#sampledAt = time;
    this.#behindSince = time;
    this.update(sample, time);
  }

  get size(): number {
    return this.#older + this.growth;
  }

  get latest(): SubscriptionSample {
    return this.#latest;
  }

  /** Whether `size` includes the backlog from before the series. After a loss, nothing shows that. */
  get isComplete(): boolean {
    return (this.#latest.lag ?? 0) <= brokerLimit + defaultWindowSize;
  }

  /** Whether the gauge shows a backlog that is neither small, nor inflated by a loss. */
  get isConfirmed(): boolean {
    return this.isComplete && (this.#latest.lag ?? 0) >= smallBacklog;
  }

  /** How much `size` may lack, because the gauge does not yet show what was sent just before the series. */
  get unknown(): number {
    const mayBeStale = this.#sampledAt - this.#startedAt <= gaugeDelayMs && this.#latest.delivered > 0;
    return mayBeStale ? undelivered(this.#latest) - this.size : 0;
  }

  /** Whether the counters show that messages are waiting. The gauge alone cannot, because of parked messages. */
  get isCertain(): boolean {
    const { lag = 0 } = this.#latest;
    return this.growth > 0 || (this.#older > 0 && Math.abs(lag - undelivered(this.#latest)) <= defaultWindowSize);
  }

  update(sample: SubscriptionSample, time: number): void {
    const previous = this.#latest;
    const previousGrowth = this.growth;
    const hasReceived = sample.delivered > previous.delivered;
    if (hasReceived || !this.isCertain) {
      this.progressedAt = time;
    }
    // Between distant samples, the subscription may have caught up and fallen behind again.
    const mayHaveCaughtUp = previousGrowth < 2 * smallBacklog || (hasReceived && time - this.#sampledAt > gaugeDelayMs);
    if (mayHaveCaughtUp || meaningfulLag(previous) === undefined) {
      this.#behindSince = time;
    }
    this.hasReceived ||= hasReceived;
    this.#latest = sample;
    this.#sampledAt = time;

    const deliveredOlder = Math.max(0, this.#floor - undelivered(sample));
    this.#floor -= deliveredOlder;
    if (this.#isFilteredOut(time)) {
      this.#floor = undelivered(sample);
    }
    this.growth = undelivered(sample) - this.#floor;

    // A changed gauge was set between the two samples.
    const gauge = this.isComplete && sample.lag ? upperBound(sample) : 0;
    const isGaugeNew = sample.lag !== previous.lag;
    this.#older = Math.max(
      0,
      isGaugeNew ? gauge - Math.max(this.growth, previousGrowth) : this.#older - deliveredOlder,
    );
  }

  /** Restarts the count, because the subscription has caught up. The messages that it has lost would count for ever. */
  reset(): void {
    this.#floor = undelivered(this.#latest);
    this.growth = 0;
  }

  /** Whether the gauge shows that `growth` consists of messages that are not meant for the subscription. */
  #isFilteredOut(time: number): boolean {
    const sample = this.#latest;
    const lag = meaningfulLag(sample) ?? Number.POSITIVE_INFINITY;
    const isBehind = undelivered(sample) - this.#floor >= 2 * smallBacklog && time - this.#behindSince > gaugeDelayMs;
    const isDisproved = isBehind && lag < smallBacklog;
    // A subscription that was deleted and created again needs one correction. A key filter keeps causing them.
    this.#isFiltered = isDisproved ? ++this.#corrections > 1 : this.#isFiltered && lag < 2 * smallBacklog;
    return isDisproved || this.#isFiltered;
  }
}
