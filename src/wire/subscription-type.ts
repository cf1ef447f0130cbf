import { ConsumerRequest_SubscriptionType as WireType } from "../../gen/danube/danube_api_wire.ts";

/**
 * How messages are distributed among the consumers of a subscription:
 *
 * - `"shared"`: each message goes to one consumer.
 * - `"exclusive"`: one consumer receives all messages. The newest consumer takes over, and the others wait on standby.
 * - `"failover"`: the same as `"exclusive"`.
 * - `"key-shared"`: messages with the same key go to the same consumer, in order.
 */
export type SubscriptionType = "shared" | "exclusive" | "failover" | "key-shared";

/**
 * The subscription type that is sent to brokers. Failover is sent as exclusive, because in both types one consumer
 * receives all messages and another consumer with the same name takes over. A failover subscription would also accept
 * a consumer with another name, but the broker would not tell it that it is a standby.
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
