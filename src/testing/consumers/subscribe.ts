import { Code, ConnectError } from "@connectrpc/connect";
import {
  type ConsumerRequest,
  ConsumerRequest_SubscriptionType as SubscriptionType,
} from "../../../gen/danube/danube_api_pb.ts";
import { untilAborted } from "../../lib/abort.ts";
import { has, type Version } from "../../protocol/features.ts";
import { randomId } from "../random-id.ts";
import type { Topic } from "../topic.ts";
import type { BrokerFault, BrokerOptions } from "../types.ts";
import { createConsumer } from "./consumer.ts";

/** Implements Subscribe. Returns the ID of the named consumer, creating it if necessary. */
export async function joinTopic(
  topic: Topic,
  request: ConsumerRequest,
  options: BrokerOptions,
  version: Version,
  faults: ReadonlySet<BrokerFault>,
  canceled: AbortSignal,
): Promise<bigint> {
  const presentByStream = !faults.has("subscribe-counts-as-connected");
  const { consumerName, subscription: name, subscriptionType: type, keyFilters } = request;
  const { subscriptions } = topic;
  if (faults.has("new-subscription-waits-for-publish")) {
    await topic.lock.sharedReleased();
  }
  if (topic.lock.isHeldExclusively()) {
    await topic.lock.exclusiveReleased();
    canceled.throwIfAborted();
  }
  const known = subscriptions.get(name);
  const same = known?.consumers.find((consumer) => consumer.name === consumerName);
  if (known && same) {
    same.resume();
    if (faults.has("replay-goes-to-first-stream")) {
      await known.redeliver(same);
    }
    return same.id;
  }
  checkTopicLimits(topic, options);
  // The first consumer determines the subscription type. The type requested by later consumers is ignored.
  if (!known && !isType(type, version)) {
    throw refusal(topic, "Should not get here");
  }
  const subscription = known ?? topic.subscribe(name, type);
  const { consumers } = subscription;
  const { maxConsumersPerSubscription = 0 } = options;
  if (maxConsumersPerSubscription > 0 && consumers.length >= maxConsumersPerSubscription) {
    const counts = `Current: ${consumers.length}, Limit: ${maxConsumersPerSubscription}`;
    const where = `on topic ${topic.record.name} subscription ${name}`;
    throw refusal(topic, `Consumer limit per subscription reached ${where}. ${counts}`);
  }
  if (subscription.type === SubscriptionType.Exclusive && consumers.length > 0) {
    const why = "the Exclusive subscription can't be shared with other consumers";
    throw refusal(topic, `Not allowed to add the Consumer: ${consumerName}, ${why}`);
  }
  if (subscription.isFull() && faults.has("blocked-subscription-locks-topic")) {
    await topic.lock.holdExclusive(subscription.join(), untilAborted(canceled));
    canceled.throwIfAborted();
  }
  const consumer = createConsumer(randomId(), consumerName, keyFilters, presentByStream);
  consumers.push(consumer);
  return consumer.id;
}

function isType(type: SubscriptionType, version: Version): boolean {
  const isNew = type === SubscriptionType.KeyShared;
  return (Object.values(SubscriptionType) as number[]).includes(type) && (!isNew || has(version, "keyShared"));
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
  const current = [...subscriptions.values()].reduce((sum, { consumers }) => sum + consumers.length, 0);
  if (maxConsumersPerTopic > 0 && current >= maxConsumersPerTopic) {
    throw new ConnectError(
      `Consumer limit per topic reached for ${record.name}. Current: ${current}, Limit: ${maxConsumersPerTopic}`,
      Code.ResourceExhausted,
    );
  }
}

function refusal({ record }: Topic, why: string): ConnectError {
  return new ConnectError(`Not able to subscribe to the topic ${record.name} due to ${why}`, Code.PermissionDenied);
}
