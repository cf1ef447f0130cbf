// What the cluster metadata holds about subscriptions. Any broker can read and change it.
import type { ResolvedPolicy } from "../consumers/failure-policy.ts";
import type { TopicRecord } from "./metadata.ts";

/** Sets the number of unacknowledged messages that a subscription may have. A loaded one applies it at once. */
export function setWindow(record: TopicRecord, subscription: string, maxUnacked: number): void {
  record.windows.set(subscription, maxUnacked);
  notifyOwner(record, subscription);
}

/** Sets the failure policy of a subscription. A loaded one applies it at once. */
export function setFailurePolicy(record: TopicRecord, subscription: string, policy: ResolvedPolicy): void {
  record.policies.set(subscription, policy);
  notifyOwner(record, subscription);
}

function notifyOwner({ settingsWatchers }: TopicRecord, subscription: string): void {
  for (const watcher of settingsWatchers) {
    watcher(subscription);
  }
}

/**
 * Lists a topic's subscriptions as real brokers do, which derive the names from metadata paths: each name loses its
 * leading slashes, and is truncated at the next slash. A policy or a window alone does not create a subscription.
 */
export function listSubscriptionNames(record: TopicRecord | undefined): string[] {
  if (!record) {
    return [];
  }
  const names = [...record.usedSubscriptions].sort().map((name) => name.replace(/^\/+/, "").replace(/\/.*/s, ""));
  return [...new Set(names)].filter((name) => name !== "");
}
