import { Code, ConnectError } from "@connectrpc/connect";
import {
  type ConsumerRequest,
  ConsumerRequest_InitialPosition as InitialPosition,
  ConsumerRequest_SubscriptionType as SubscriptionType,
} from "../../../gen/danube/danube_api_pb.ts";
import type { Topic } from "../topics/topic.ts";
import type { BrokerOptions } from "../types.ts";

/** Throws for an unknown initial position. Real brokers check it before they look for the topic. */
export function checkInitialPosition({ initialPosition }: ConsumerRequest): void {
  if (!(Object.values(InitialPosition) as number[]).includes(initialPosition)) {
    throw new ConnectError(`unknown initial_position ${initialPosition}: use Latest or Earliest`, Code.InvalidArgument);
  }
}

/** Implements Subscribe. Returns the ID of the named consumer, creating it if necessary. */
export function joinTopic(topic: Topic, request: ConsumerRequest, options: BrokerOptions): bigint {
  const { consumerName, subscription: name, subscriptionType: type, keyFilters } = request;
  const { subscriptions, record } = topic;
  const startsAtOldest = request.initialPosition === InitialPosition.Earliest;
  if (startsAtOldest && !record.reliable) {
    throw new ConnectError(
      `topic ${record.name} is non-reliable and keeps no history: initial position Earliest needs a reliable topic`,
      Code.FailedPrecondition,
    );
  }
  const existingSubscription = subscriptions.get(name);
  const existingConsumer = existingSubscription?.consumers.find((consumer) => consumer.name === consumerName);
  if (existingConsumer) {
    existingConsumer.resume();
    existingConsumer.keyFilters = keyFilters;
    return existingConsumer.id;
  }
  topic.closeExpiredConsumers();
  checkTopicLimits(topic, options);
  // The first consumer determines the subscription type. The type requested by later consumers is ignored.
  if (!existingSubscription && !(Object.values(SubscriptionType) as number[]).includes(type)) {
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
  // Every new consumer overwrites the stored type, which may then differ from the loaded one.
  record.subscriptionTypes.set(name, type);
  return topic.addConsumer(subscription, consumerName, keyFilters).id;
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
