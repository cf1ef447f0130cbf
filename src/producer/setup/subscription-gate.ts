import type { Cluster } from "../../cluster/cluster.ts";
import { brokerTopicNames } from "../../cluster/topics/partition-layout.ts";
import { now } from "../../lib/time.ts";
import type { SubscriptionHooks } from "../hooks.ts";

/** How long a pending `subscribe` may delay the producers of a new topic that has settled. */
const consumerWaitMs = 1_000;
const pollMs = 20;

/**
 * Keeps a producer from outrunning the subscriptions that its own client is creating. Polls, because a Worker must not
 * await a promise of another request.
 */
export interface SubscriptionGate {
  /** Waits for the application's pending `subscribe` calls on a new topic. */
  waitForApplication(signal: AbortSignal): Promise<void>;
  /** Also waits for the setups of other producers, and until a new key-shared subscription can receive. */
  waitForAll(signal: AbortSignal): Promise<void>;
}

export function createSubscriptionGate(
  { newTopics, topicCreations, waits }: Cluster,
  topic: string,
  partitions: number,
  hooks: SubscriptionHooks | undefined,
): SubscriptionGate {
  const names = () => brokerTopicNames(topic, partitions);

  function isSubscribing(): boolean {
    const isRecent = (name: string) => now() < newTopics.settledAt(name) + consumerWaitMs;
    return hooks?.isSubscribing(topic) === true && names().some(isRecent);
  }

  /** A topic is new for a limited time, which bounds the wait for a setup that hangs. */
  function isSettingUp(): boolean {
    return topicCreations.isCreatingSubscriptions(topic) && names().some((name) => newTopics.has(name));
  }

  async function waitWhile(isPending: () => boolean, signal: AbortSignal): Promise<void> {
    while (isPending()) {
      // The margin keeps a timeout from expiring between two polls.
      await waits.until(topic, now() + pollMs, signal, pollMs);
    }
  }

  return {
    waitForApplication: (signal) => waitWhile(isSubscribing, signal),
    waitForAll: (signal) => waitWhile(() => isSubscribing() || isSettingUp() || topicCreations.isHeld(topic), signal),
  };
}
