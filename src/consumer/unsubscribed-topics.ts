import type { Cluster } from "../cluster/cluster.ts";
import { nameAtBroker } from "../cluster/topic-shape.ts";
import { setNewest } from "../lib/bounded-map.ts";
import { subscriptionsOf } from "../protocol/subscription-queries.ts";

/**
 * Reliable topics that this client has created, and that have no subscription yet. Brokers acknowledge messages to them,
 * but deliver those to no later subscription, so the first one raises a warning.
 */
export interface UnsubscribedTopics {
  add(topic: string, partitions: number): void;
  /** A subscription exists from now on, even if its consumer is closed. */
  delete(topic: string): void;
  onSend(topic: string): void;
}

/** The limit for applications that create topics and send nothing to them. */
const maxTopics = 1_000;
const listTimeoutMs = 1_000;

export function watchUnsubscribedTopics(
  { ownership, brokers, events }: Cluster,
  hasConsumer: (topic: string) => boolean,
): UnsubscribedTopics {
  /** The name of each topic's first partition, or its own name. */
  const topics = new Map<string, string>();

  async function warnUnlessSubscribed(topic: string, first: string): Promise<void> {
    // Another client may have subscribed, which Danube 0.17 and later report.
    const listed = await ownership
      .owner(first)
      .then(({ target }) => subscriptionsOf(brokers, target, first, { timeoutMs: listTimeoutMs }))
      .catch(() => undefined);
    if (!listed?.length) {
      const apiHint = ", or createProducer({ subscriptions: [{ name }] }),";
      const fix = `\`danube subscriptions create ${topic} NAME\`${apiHint} creates one before that`;
      const message = `${topic} is new, and nobody subscribes to it, as far as this client knows: what is published now does not come to subscriptions of later; ${fix}`;
      events.warn("SUBSCRIPTION_MISSING", message, { apiHint });
    }
  }

  return {
    add(topic, partitions) {
      setNewest(topics, topic, nameAtBroker(topic, partitions > 0 ? 0 : undefined), maxTopics);
    },
    delete(topic) {
      topics.delete(topic);
    },
    onSend(topic) {
      const first = topics.get(topic);
      topics.delete(topic);
      if (first !== undefined && !hasConsumer(topic)) {
        void warnUnlessSubscribed(topic, first);
      }
    },
  };
}
