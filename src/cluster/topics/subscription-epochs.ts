// The process remembers handled messages and checkpoints by topic and subscription name. Deleting a subscription or
// moving its cursor starts a new epoch. State from earlier epochs no longer applies and is eventually evicted.

import { setBounded } from "../../lib/bounded-collections.ts";
import { now } from "../../lib/time.ts";
import { withoutPartition } from "../names/topic-name.ts";

/** One period of a subscription. It is an object, so that state in a `WeakMap` is evicted together with it. */
export interface Epoch {
  readonly id: number;
}

/** Maximum number of tracked subscriptions. An eviction starts a new epoch, which at worst causes duplicates. */
const maxSubscriptions = 16_384;
/** Epochs by topic and subscription, ordered from least to most recently used. */
const epochs = new Map<string, Epoch>();
/** The epoch that began with the latest deletion of each topic. */
const topicEpochs = new Map<string, { epoch: number; since: number }>();
/** The epoch that began when an embedded broker last started on each port. */
const portEpochs = new Map<string, number>();
let latestEpoch = 0;

/**
 * Returns the epoch that identifies the subscription until {@link forgetSubscription} is called. `topic` must not
 * include a partition suffix.
 */
export function epochOf(topic: string, subscription: string): Epoch {
  const key = `${topic} ${subscription}`;
  const epoch = epochs.get(key) ?? { id: ++latestEpoch };
  setBounded(epochs, key, epoch, maxSubscriptions);
  return epoch;
}

/** Ends the current epoch of a subscription. `topic` may include a partition suffix. */
export function forgetSubscription(topic: string, subscription: string): void {
  epochs.delete(`${withoutPartition(topic)} ${subscription}`);
}

/** Returns a number that identifies the topic since its latest deletion, or 0 if `time` is earlier. */
export function topicEpochAt(topic: string, time: number): number {
  const latest = topicEpochs.get(topic);
  return latest && time >= latest.since ? latest.epoch : 0;
}

/** Ends the current epochs of a deleted topic and all of its subscriptions. */
export function forgetTopic(topic: string): void {
  setBounded(topicEpochs, topic, { epoch: ++latestEpoch, since: now() }, maxSubscriptions);
  for (const key of epochs.keys()) {
    if (key.startsWith(`${topic} `)) {
      epochs.delete(key);
    }
  }
}

/** Distinguishes a cluster from earlier embedded brokers at its address. `cluster` ends with one of its URLs. */
export function clusterEpochOf(cluster: string): number {
  return portEpochs.get(portOf(cluster)) ?? 0;
}

/** Starts a new epoch for the cluster at this URL, under any host name. */
export function forgetCluster(url: string): void {
  portEpochs.set(portOf(url), ++latestEpoch);
}

function portOf(url: string): string {
  return url.slice(url.lastIndexOf(":"));
}
