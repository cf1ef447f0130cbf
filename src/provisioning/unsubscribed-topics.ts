import type { Cluster } from "../cluster/cluster.ts";
import { fetchSubscriptions } from "../cluster/operations/subscription-queries.ts";
import { brokerTopicName } from "../cluster/topics/partition-layout.ts";
import { setBounded } from "../lib/bounded-collections.ts";
import { shellCommand } from "../lib/shell-command.ts";

/**
 * Tracks reliable topics that this client created and that have no subscription yet. Brokers accept messages for such a
 * topic but do not deliver them to subscriptions created later, so the first send emits a warning.
 */
export interface UnsubscribedTopics {
  add(topic: string, partitions: number): void;
  /**
   * Stops tracking a topic. Call this once the topic has a subscription. A subscription persists even after its
   * consumer is closed.
   */
  delete(topic: string): void;
  onSend(topic: string): void;
}

/** Maximum number of tracked topics. Bounds memory if an application creates topics without sending to them. */
const maxTopics = 1_000;
const listTimeoutMs = 1_000;

export function watchUnsubscribedTopics(
  { ownership, brokers, events }: Cluster,
  hasConsumer: (topic: string) => boolean,
): UnsubscribedTopics {
  /** Maps each topic to its first partition, or to itself if it is not partitioned. */
  const topics = new Map<string, string>();

  async function warnUnlessSubscribed(topic: string, firstPartition: string): Promise<void> {
    // Another client may have subscribed. Only `ManageTopic` reveals that.
    const subscriptions = await ownership
      .owner(firstPartition)
      .then(({ target }) => fetchSubscriptions(brokers, target, firstPartition, { timeoutMs: listTimeoutMs }))
      .catch(() => undefined);
    if (!subscriptions?.length) {
      const apiHint = " or createProducer({ subscriptions: [{ name }] })";
      const command = shellCommand("danube-js subscriptions create", [topic, "NAME"]);
      const fix = `create a subscription before publishing, with \`${command}\`${apiHint}`;
      const message = `new topic ${topic} has no known subscriptions, and a subscription created later skips the messages published now, unless it starts from the beginning; ${fix}`;
      events.warn("SUBSCRIPTION_MISSING", message, { apiHint });
    }
  }

  return {
    add(topic, partitions) {
      setBounded(topics, topic, brokerTopicName(topic, partitions > 0 ? 0 : undefined), maxTopics);
    },
    delete(topic) {
      topics.delete(topic);
    },
    onSend(topic) {
      const firstPartition = topics.get(topic);
      topics.delete(topic);
      if (firstPartition !== undefined && !hasConsumer(topic)) {
        void warnUnlessSubscribed(topic, firstPartition);
      }
    },
  };
}
