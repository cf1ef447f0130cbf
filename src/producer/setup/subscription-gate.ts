import type { Cluster } from "../../cluster/cluster.ts";
import { brokerTopicNames } from "../../cluster/topics/partition-layout.ts";
import { sleep } from "../../lib/timers.ts";
import type { SubscriptionHooks } from "../hooks.ts";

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
  { ownership, topicCreations }: Cluster,
  topic: string,
  partitions: number,
  hooks: SubscriptionHooks | undefined,
): SubscriptionGate {
  const names = () => brokerTopicNames(topic, partitions);

  function isSubscribing(): boolean {
    return hooks?.isSubscribing(topic) === true && names().some(ownership.isNew);
  }

  /** A topic is new for a limited time, which bounds the wait for a setup that hangs. */
  function isSettingUp(): boolean {
    return topicCreations.isCreatingSubscriptions(topic) && names().some(ownership.isNew);
  }

  async function waitWhile(isPending: () => boolean, signal: AbortSignal): Promise<void> {
    while (isPending()) {
      await sleep(pollMs, signal);
      signal.throwIfAborted();
    }
  }

  return {
    waitForApplication: (signal) => waitWhile(isSubscribing, signal),
    waitForAll: (signal) => waitWhile(() => isSubscribing() || isSettingUp() || topicCreations.isHeld(topic), signal),
  };
}
