// The process remembers handled messages and checkpoints by topic and subscription name. Deleting or moving a
// subscription starts a new epoch, so that this state does not apply to its successor, and ages out.

import { setNewest } from "../lib/bounded-map.ts";

/** Maximum number of tracked subscriptions. An eviction starts a new epoch, which at worst causes duplicates. */
const maxSubscriptions = 16_384;
/** Epochs by topic and subscription, ordered from least to most recently used. */
const epochs = new Map<string, number>();
let latest = 0;

/** A number that identifies the subscription until {@link forgetSubscription}. `topic` has no partition suffix. */
export function epochOf(topic: string, subscription: string): number {
  const key = `${topic} ${subscription}`;
  const epoch = epochs.get(key) ?? ++latest;
  setNewest(epochs, key, epoch, maxSubscriptions);
  return epoch;
}

/** Ends the current epoch of a subscription. `topic` may include a partition suffix. */
export function forgetSubscription(topic: string, subscription: string): void {
  epochs.delete(`${topic.replace(/-part-\d+$/, "")} ${subscription}`);
}
