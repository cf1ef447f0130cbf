import type { Cluster } from "../cluster/cluster.ts";
import { now } from "../lib/time.ts";
import { sleep } from "../lib/timers.ts";

/** How long a pending `subscribe` may delay the producers of a new topic. */
const consumerWaitMs = 1_000;
const pollMs = 20;

/**
 * Keeps the producer of a new topic from outrunning its own client's pending `subscribe` calls. A non-reliable topic
 * would drop the first messages, and so would a subscription that has not seen the topic missing.
 *
 * @param names The topic's partitions, or the topic itself.
 */
export async function waitForOwnConsumers(
  { ownership, topicCreations }: Cluster,
  topic: string,
  names: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const endsAt = now() + consumerWaitMs;
  const isSubscribing = () => [...topicCreations.subscribing].some((consumer) => consumer.topic === topic);
  while (now() < endsAt && isSubscribing() && names.some(ownership.isNew)) {
    await sleep(pollMs, signal);
    signal.throwIfAborted();
  }
}
