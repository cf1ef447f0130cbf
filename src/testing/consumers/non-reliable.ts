import { ConsumerRequest_SubscriptionType as SubscriptionType } from "../../../gen/danube/danube_api_pb.ts";
import type { BrokerFault } from "../types.ts";
import { createConsumerSelector } from "./assignment.ts";
import type { Consumer } from "./consumer.ts";
import { monitorReads } from "./read-monitor.ts";
import type { LogEntry } from "./stored-message.ts";
import type { DispatchSettings, Subscription } from "./subscription.ts";

interface NonReliableListener {
  onConsumed(entry: LogEntry): void;
  onOverflow(entry: LogEntry): void;
  onLoss(bug: BrokerFault, entry: LogEntry): void;
}

/**
 * Creates a subscription that dispatches each message to one currently connected consumer. Unread messages are lost.
 */
export function createNonReliableSubscription(
  name: string,
  type: SubscriptionType,
  { redelivery, faults, timers }: DispatchSettings,
  { onConsumed, onOverflow, onLoss }: NonReliableListener,
): Subscription {
  const consumers: Consumer[] = [];
  const keepsDeparted = type === SubscriptionType.KeyShared && faults.has("key-shared-keeps-departed-consumers");
  const keyRetentionMs = keepsDeparted ? Number.POSITIVE_INFINITY : redelivery.keyRetentionMs;
  const selectConsumer = createConsumerSelector(type, keyRetentionMs);
  const capacities = new Map<Consumer, () => number>();
  const noop = () => Promise.resolve();
  return {
    name,
    type,
    consumers,
    publish(entry) {
      const consumer = selectConsumer(entry.message.routingKey ?? entry.message.producerName, consumers);
      if (consumer !== undefined && consumer !== "unmatched") {
        const capacity = capacities.get(consumer) ?? monitorReads(consumer, timers, onOverflow);
        capacities.set(consumer, capacity);
        if (consumer.offer(entry, capacity())) {
          onConsumed(entry);
        }
      } else if (consumer === undefined && keepsDeparted && consumers.some((other) => other.isActive())) {
        onLoss("key-shared-keeps-departed-consumers", entry);
      }
    },
    onStreamChanged() {},
    onRemoved: (consumer) => void capacities.delete(consumer),
    configure() {},
    inFlightCount: () => 0,
    ack: noop,
    nack: noop,
    extend: async () => false,
    storeCheckpoint: async () => false,
    evictSkipped: async () => 0,
    cursor: () => 0n,
    unackedMessages: () => [],
    stalledBy: () => undefined,
    close() {},
  };
}
