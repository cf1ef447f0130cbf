// Reads a broker's Prometheus page. Danube 0.16 and earlier show a backlog nowhere else.

/** Enough for about 3,500 topics. */
export const maxPageBytes: number = 16 * 1024 * 1024;

/** A subscription's metrics at one time. The counters start with the broker, and not with the subscription. */
export interface SubscriptionSample {
  /** Number of messages that the topic has accepted. */
  readonly published: number;
  /** Number of deliveries, without redeliveries. Brokers do not count those of a key-shared subscription. */
  readonly delivered: number;
  /** The broker's own gauge, if it has set one. */
  readonly lag: number | undefined;
  /** Whether the subscription has had a consumer. Only the topic's unload ends that, not a deletion. */
  readonly isActive: boolean;
}

export interface TopicSample {
  /** The ID of the broker that serves the page. */
  readonly broker: string | undefined;
  readonly published: number;
  /** Whether a producer has registered since the topic was loaded. A former owner keeps the topic's other values. */
  readonly hasProducer: boolean;
  /** Number of subscriptions that have had a consumer since the topic was loaded, and have not been deleted. */
  readonly subscriptionCount: number | undefined;
  readonly subscriptions: ReadonlyMap<string, SubscriptionSample>;
}

const relevantSeries =
  /^danube_(topic_(?:messages_in_total|active_producers|active_subscriptions)|consumer_messages_out_total|subscription_(?:redelivery_total|lag_messages|active_consumers))\{(.*)\} +(\S+)/;

/**
 * Returns the metrics of a topic or partition, or `undefined` if the broker has never served it.
 *
 * @param owner If set, the series of brokers with another ID are skipped.
 */
export function sampleTopic(page: string, topic: string, owner?: string): TopicSample | undefined {
  const topicValues = new Map<string, number>();
  const subscriptionValues = new Map<string, Map<string, number>>();
  let broker: string | undefined;
  for (const line of linesWith(page, `topic="${topic}"`)) {
    const [, metric, labels = "", value] = relevantSeries.exec(line) ?? [];
    const isOwners = owner === undefined || owner === (readLabel(labels, "broker") ?? owner);
    if (metric !== undefined && Number.isFinite(Number(value)) && isOwners) {
      broker = readLabel(labels, "broker");
      const name = readLabel(labels, "subscription");
      const values = name === undefined ? topicValues : (subscriptionValues.get(name) ?? new Map<string, number>());
      values.set(metric, Number(value));
      if (name !== undefined) {
        subscriptionValues.set(name, values);
      }
    }
  }
  if (topicValues.size + subscriptionValues.size === 0) {
    return undefined;
  }
  // A counter is absent until its first increment.
  const published = topicValues.get("topic_messages_in_total") ?? 0;
  const toSample = (values: ReadonlyMap<string, number>): SubscriptionSample => ({
    published,
    delivered: (values.get("consumer_messages_out_total") ?? 0) - (values.get("subscription_redelivery_total") ?? 0),
    lag: values.get("subscription_lag_messages"),
    isActive: (values.get("subscription_active_consumers") ?? 0) > 0,
  });
  const subscriptions = new Map(Array.from(subscriptionValues, ([name, values]) => [name, toSample(values)]));
  const hasProducer = (topicValues.get("topic_active_producers") ?? 0) > 0;
  const subscriptionCount = topicValues.get("topic_active_subscriptions");
  return { broker, published, hasProducer, subscriptionCount, subscriptions };
}

/** Searches instead of splitting, because a broker with 500 topics sends megabytes. */
function* linesWith(page: string, text: string): Generator<string> {
  for (let at = page.indexOf(text), end = 0; at >= 0; at = page.indexOf(text, end)) {
    end = page.indexOf("\n", at) + 1 || page.length;
    yield page.slice(page.lastIndexOf("\n", at) + 1, end);
  }
}

function readLabel(labels: string, name: string): string | undefined {
  const pair = [...labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].find(([, key]) => key === name);
  return pair?.[2]?.replace(/\\(.)/g, (_, escaped: string) => (escaped === "n" ? "\n" : escaped));
}
