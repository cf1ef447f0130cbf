import { create } from "@bufbuild/protobuf";
import {
  SubscriptionBackoffStrategy as Backoff,
  SubscriptionPoisonPolicy as Poison,
  SubscriptionFailurePolicySchema,
} from "../../../gen/danube_admin/danube_admin_pb.ts";
import { defaultPolicy, type ResolvedPolicy, resolvePolicy } from "../consumers/failure-policy.ts";
import type { LogEntry } from "../consumers/stored-message.ts";
import type { ClusterContext } from "../state/cluster-context.ts";
import type { TopicRecord } from "../state/metadata.ts";
import { addTopic } from "./topic-record.ts";

/** Brokers publish dead letters and replays through a producer of their own. */
export const brokerProducer = "broker-replicator-1-0";

/**
 * Dead-letters a message that has exhausted its delivery attempts, creating the dead-letter topic if necessary. Returns
 * `false` if that topic cannot be created or is non-reliable. As on real brokers, the routing key is not preserved.
 */
export function publishDeadLetter(
  clusterContext: ClusterContext,
  subscription: string,
  topic: string,
  { offset, message }: LogEntry,
  deliveries: number,
  reason: string | undefined,
): boolean {
  if (!findOrCreateTopic(clusterContext, topic)?.reliable) {
    return false;
  }
  const attributes = {
    ...message.attributes,
    "x-original-topic": message.msgId?.topicName ?? "",
    "x-original-subscription": subscription,
    "x-original-topic-offset": String(offset),
    "x-original-producer-id": String(message.msgId?.producerId),
    "x-original-broker-addr": message.msgId?.brokerAddr ?? "",
    "x-poison-policy": "dead_letter",
    "x-delivery-attempt": String(deliveries),
    ...(reason !== undefined && { "x-failure-reason": reason }),
  };
  void clusterContext.publish(topic, message.payload, { attributes, producer: brokerProducer });
  return true;
}

function findOrCreateTopic(clusterContext: ClusterContext, topic: string): TopicRecord | undefined {
  const { metadata, options } = clusterContext;
  if (!metadata.topics.has(topic) && options.autoCreateTopics !== false) {
    try {
      clusterContext.assignTopic(addTopic(metadata, topic, true));
    } catch {
      // The namespace may be missing, or the name invalid. Real brokers retry indefinitely.
    }
  }
  return metadata.topics.get(topic);
}

/** Returns the default failure policy of a new subscription, derived from the topic's intent if it has one. */
export function defaultPolicyForTopic(
  clusterContext: ClusterContext,
  { name, intent }: TopicRecord,
  subscription: string,
): ResolvedPolicy {
  const { redelivery } = clusterContext.dispatch;
  const defaults = defaultPolicy(redelivery);
  if (!intent) {
    return defaults;
  }
  // Scale the delays with the ack timeout, which a test may have shortened.
  const factor = redelivery.ackTimeoutMs / 30_000;
  const policy = create(SubscriptionFailurePolicySchema, {
    ...defaults.policy,
    maxRedeliveryCount: intent.maxRedeliveries,
    baseRedeliveryDelayMs: BigInt(Math.round(factor * intent.firstDelayMs)),
    backoffStrategy: Backoff.Exponential,
    ...(intent.hasDeadLetters && { poisonPolicy: Poison.DeadLetter, deadLetterTopic: `${name}-dlq` }),
  });
  const resolved = resolvePolicy(policy, redelivery, publishDeadLetter.bind(undefined, clusterContext, subscription));
  return { policy, redelivery: { ...resolved.redelivery, blocksWhenExhausted: !intent.hasDeadLetters } };
}
