import { ConsumerRequest_SubscriptionType as WireType } from "../../gen/danube/danube_api_wire.ts";

/**
 * How messages are distributed among the consumers of a subscription:
 *
 * - `"shared"`: each message goes to one consumer.
 * - `"exclusive"`: one consumer receives all messages. The newest consumer takes over, and the others wait on standby.
 * - `"failover"`: the same as `"exclusive"`.
 * - `"key-shared"`: messages with the same key go to the same consumer, in order. Requires Danube 0.12 or later.
 *
 * On Danube 0.18 and earlier, key-shared subscriptions can lose messages. On those versions, use
 * `"exclusive"` with `partitions: { share, of }` instead.
 */
export type SubscriptionType = "shared" | "exclusive" | "failover" | "key-shared";

/**
 * The subscription type that is sent to brokers. Failover is sent as exclusive, because in both types one consumer
 * receives all messages and another consumer with the same name takes over. In a failover subscription, Danube 0.18 and
 * earlier also accept a consumer with a different name but never deliver to it, even after the first consumer has left
 * (`standby-never-takes-over`). In an exclusive subscription, they reject such a consumer with an error.
 */
export const wireTypes: Readonly<Record<SubscriptionType, WireType>> = {
  shared: WireType.Shared,
  exclusive: WireType.Exclusive,
  failover: WireType.Exclusive,
  "key-shared": WireType.KeyShared,
};

/** Whether one consumer gets all messages. */
export function isSingleConsumer(type: SubscriptionType): boolean {
  return type === "exclusive" || type === "failover";
}

export const subscriptionTypes: readonly SubscriptionType[] = Object.keys(wireTypes) as SubscriptionType[];
