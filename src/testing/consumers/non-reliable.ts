import type { ConsumerRequest_SubscriptionType as SubscriptionType } from "../../../gen/danube/danube_api_pb.ts";
import { assignment } from "./assignment.ts";
import type { Consumer } from "./consumer.ts";
import { watchReading } from "./read-monitor.ts";
import type { Dispatch, Subscription } from "./subscription.ts";

/**
 * Creates a subscription that dispatches each message to one currently connected consumer. Unread messages are lost.
 */
export function nonReliableSubscription(
  name: string,
  type: SubscriptionType,
  { redelivery, faults, timers }: Dispatch,
): Subscription {
  const consumers: Consumer[] = [];
  const assign = assignment(type, redelivery.keepKeysMs, faults);
  const capacities = new Map<Consumer, () => number>();
  const nothing = () => Promise.resolve();
  return {
    name,
    type,
    consumers,
    publish(stored) {
      const consumer = assign(stored.message.routingKey ?? stored.message.producerName, consumers);
      if (consumer !== undefined && consumer !== "unmatched") {
        const capacity = capacities.get(consumer) ?? watchReading(consumer, timers);
        capacities.set(consumer, capacity);
        consumer.offer(stored, capacity());
      }
      return undefined;
    },
    redeliver: nothing,
    attached() {},
    ack: nothing,
    nack: nothing,
    extend: async () => false,
    report: async () => false,
    skip: async () => 0,
    cursor: () => 0n,
    missing: () => [],
    isFull: () => false,
    join: nothing,
    stalledBy: () => undefined,
    close() {
      for (const consumer of consumers) {
        consumer.remove(!faults.has("moved-stream-stays-open"));
      }
    },
  };
}
