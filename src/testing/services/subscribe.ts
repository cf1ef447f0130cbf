import { Code, ConnectError } from "@connectrpc/connect";
import {
  type ConsumerRequest,
  ConsumerRequest_InitialPosition as InitialPosition,
  ConsumerRequest_SubscriptionType as SubscriptionType,
} from "../../../gen/danube/danube_api_pb.ts";
import { untilAborted } from "../../lib/abort.ts";
import type { Topic } from "../topics/topic.ts";
import type { BrokerFault, BrokerOptions } from "../types.ts";
import { hasFeature, type Version } from "../versions/features.ts";

/** Throws for an unknown initial position. Real brokers check it before they look for the topic. */
export function checkInitialPosition({ initialPosition }: ConsumerRequest, version: Version): void {
  const isKnown = (Object.values(InitialPosition) as number[]).includes(initialPosition);
  if (!isKnown && !hasFeature(version, "oldConsumers")) {
    throw new ConnectError(`unknown initial_position ${initialPosition}: use Latest or Earliest`, Code.InvalidArgument);
  }
}

/** Implements Subscribe. Returns the ID of the named consumer, creating it if necessary. */
export async function joinTopic(
  topic: Topic,
  request: ConsumerRequest,
  options: BrokerOptions,
  version: Version,
  faults: ReadonlySet<BrokerFault>,
  signal: AbortSignal,
): Promise<bigint> {
  const { consumerName, subscription: name, subscriptionType: type, keyFilters } = request;
  const { subscriptions, record } = topic;
  const hasOldConsumers = hasFeature(version, "oldConsumers");
  const startsAtOldest = request.initialPosition === InitialPosition.Earliest && !hasOldConsumers;
  if (startsAtOldest && !record.reliable) {
    throw new ConnectError(
      `topic ${record.name} is non-reliable and keeps no history: initial position Earliest needs a reliable topic`,
      Code.FailedPrecondition,
    );
  }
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
    if (!hasOldConsumers) {
      existingConsumer.keyFilters = keyFilters;
    }
    if (faults.has("replay-goes-to-first-stream")) {
      await existingSubscription.redeliver(existingConsumer);
    }
    return existingConsumer.id;
  }
  topic.closeExpiredConsumers();
  checkTopicLimits(topic, options);
  // The first consumer determines the subscription type. The type requested by later consumers is ignored.
  if (!existingSubscription && !isSupportedType(type, version)) {
    throw subscribeError(topic, "Should not get here");
  }
  const subscription = existingSubscription ?? topic.subscribe(name, type, startsAtOldest);
  const { consumers } = subscription;
  const { maxConsumersPerSubscription = 0 } = options;
  if (maxConsumersPerSubscription > 0 && consumers.length >= maxConsumersPerSubscription) {
    const counts = `Current: ${consumers.length}, Limit: ${maxConsumersPerSubscription}`;
    const location = `on topic ${record.name} subscription ${name}`;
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
  return topic.addConsumer(subscription, consumerName, keyFilters).id;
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
