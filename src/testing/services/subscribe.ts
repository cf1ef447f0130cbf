import { Code, ConnectError } from "@connectrpc/connect";
import {
  type ConsumerRequest,
  ConsumerRequest_SubscriptionType as SubscriptionType,
} from "../../../gen/danube/danube_api_pb.ts";
import { untilAborted } from "../../lib/abort.ts";
import { createConsumer } from "../consumers/consumer.ts";
import { randomId } from "../lib/random-id.ts";
import type { Topic } from "../topics/topic.ts";
import type { BrokerFault, BrokerOptions } from "../types.ts";
import { hasFeature, type Version } from "../versions/features.ts";

/** Implements Subscribe. Returns the ID of the named consumer, creating it if necessary. */
export async function joinTopic(
  topic: Topic,
  request: ConsumerRequest,
  options: BrokerOptions,
  version: Version,
  faults: ReadonlySet<BrokerFault>,
  signal: AbortSignal,
): Promise<bigint> {
  const requiresStream = !faults.has("subscribe-counts-as-connected");
  const { consumerName, subscription: name, subscriptionType: type, keyFilters } = request;
  const { subscriptions } = topic;
  if (faults.has("new-subscription-waits-for-publish")) {
    await topic.lock.waitForSharedRelease();
  }
  if (topic.lock.isHeldExclusively()) {
    await topic.lock.waitForExclusiveRelease();
    signal.throwIfAborted();
  }
  const existingSubscription = subscriptions.get(name);
  const existingConsumer = existingSubscription?.consumers.find((consumer) => consumer.name === consumerName);
  if (existingSubscription && existingConsumer) {
    existingConsumer.resume();
    if (faults.has("replay-goes-to-first-stream")) {
      await existingSubscription.redeliver(existingConsumer);
    }
    return existingConsumer.id;
  }
  checkTopicLimits(topic, options);
  // The first consumer determines the subscription type. The type requested by later consumers is ignored.
  if (!existingSubscription && !isSupportedType(type, version)) {
    throw subscribeError(topic, "Should not get here");
  }
  const subscription = existingSubscription ?? topic.subscribe(name, type);
  const { consumers } = subscription;
  const { maxConsumersPerSubscription = 0 } = options;
  if (maxConsumersPerSubscription > 0 && consumers.length >= maxConsumersPerSubscription) {
    const counts = `Current: ${consumers.length}, Limit: ${maxConsumersPerSubscription}`;
    const location = `on topic ${topic.record.name} subscription ${name}`;
    throw subscribeError(topic, `Consumer limit per subscription reached ${location}. ${counts}`);
  }
  if (subscription.type === SubscriptionType.Exclusive && consumers.length > 0) {
    const reason = "the Exclusive subscription can't be shared with other consumers";
    throw subscribeError(topic, `Not allowed to add the Consumer: ${consumerName}, ${reason}`);
  }
  if (subscription.isFull() && faults.has("blocked-subscription-locks-topic")) {
    await topic.lock.holdExclusive(subscription.join(), untilAborted(signal));
    signal.throwIfAborted();
  }
  const consumer = createConsumer(randomId(), consumerName, keyFilters, requiresStream);
  topic.addConsumer(subscription, consumer);
  return consumer.id;
}

function isSupportedType(type: SubscriptionType, version: Version): boolean {
  const isKeyShared = type === SubscriptionType.KeyShared;
  return (
    (Object.values(SubscriptionType) as number[]).includes(type) && (!isKeyShared || hasFeature(version, "keyShared"))
  );
}

function checkTopicLimits({ record, subscriptions }: Topic, options: BrokerOptions): void {
  const { maxSubscriptionsPerTopic = 0, maxConsumersPerTopic = 0 } = options;
  // The limit applies even to a new consumer of an existing subscription.
  if (maxSubscriptionsPerTopic > 0 && subscriptions.size >= maxSubscriptionsPerTopic) {
    throw new ConnectError(
      `Not allowed to create the subscription for the topic: ${record.name}`,
      Code.PermissionDenied,
    );
  }
  const consumerCount = [...subscriptions.values()].reduce((sum, { consumers }) => sum + consumers.length, 0);
  if (maxConsumersPerTopic > 0 && consumerCount >= maxConsumersPerTopic) {
    throw new ConnectError(
      `Consumer limit per topic reached for ${record.name}. Current: ${consumerCount}, Limit: ${maxConsumersPerTopic}`,
      Code.ResourceExhausted,
    );
  }
}

function subscribeError({ record }: Topic, reason: string): ConnectError {
  return new ConnectError(`Not able to subscribe to the topic ${record.name} due to ${reason}`, Code.PermissionDenied);
}
