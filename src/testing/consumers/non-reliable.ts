import type { ConsumerRequest_SubscriptionType as SubscriptionType } from "../../../gen/danube/danube_api_pb.ts";
import { createConsumerSelector } from "./assignment.ts";
import type { Consumer } from "./consumer.ts";
import { monitorReads } from "./read-monitor.ts";
import type { LogEntry } from "./stored-message.ts";
import type { DispatchSettings, Subscription } from "./subscription.ts";

/**
 * Creates a subscription that dispatches each message to one currently connected consumer. Unread messages are lost.
 */
export function createNonReliableSubscription(
  name: string,
  type: SubscriptionType,
  { redelivery, faults, timers }: DispatchSettings,
  onConsumed: (entry: LogEntry) => void,
  onOverflow: (entry: LogEntry) => void,
): Subscription {
  const consumers: Consumer[] = [];
  const keyRetentionMs = faults.has("key-shared-keeps-departed-consumers")
    ? Number.POSITIVE_INFINITY
    : redelivery.keyRetentionMs;
  const selectConsumer = createConsumerSelector(type, keyRetentionMs, faults, false);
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
      }
      return undefined;
    },
    redeliver: noop,
    onAttached() {},
    ack: noop,
    nack: noop,
    extend: async () => false,
    storeCheckpoint: async () => false,
    evictSkipped: async () => 0,
    cursor: () => 0n,
    unackedMessages: () => [],
    isFull: () => false,
    join: noop,
    stalledBy: () => undefined,
    close() {
      for (const consumer of consumers) {
        consumer.remove(!faults.has("moved-stream-stays-open"));
      }
    },
  };
}
