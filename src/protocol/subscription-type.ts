import { ConsumerRequest_SubscriptionType as WireType } from "../../gen/danube/danube_api_wire.ts";

/**
 * How messages are distributed among the consumers of a subscription:
 *
 * - `"shared"`: each message goes to one consumer.
 * - `"exclusive"`: one consumer receives all messages. The last to subscribe takes over, and the others stand by.
 * - `"failover"`: the same as `"exclusive"`.
 * - `"key-shared"`: messages with the same key go to the same consumer, in order. Requires Danube 0.12 or later. In
 *   0.18 and earlier, it can lose messages of reliable topics; use `"exclusive"` with `partitions: { share, of }`
 *   there instead.
 */
export type SubscriptionType = "shared" | "exclusive" | "failover" | "key-shared";

/**
 * The type sent to brokers. Failover is sent as exclusive: in both, one consumer receives everything and another with
 * the same name takes over. With failover, 0.18 and earlier (`standby-never-takes-over`) also accept a consumer with a
 * different name but never deliver to it, even after the first has left. With exclusive, they reject it visibly.
 */
export const wireTypes: Readonly<Record<SubscriptionType, WireType>> = {
  shared: WireType.Shared,
  exclusive: WireType.Exclusive,
  failover: WireType.Exclusive,
  "key-shared": WireType.KeyShared,
};

/** Whether one consumer gets all messages. */
export function getsAll(type: SubscriptionType): boolean {
  return type === "exclusive" || type === "failover";
}

export const subscriptionTypes: readonly SubscriptionType[] = Object.keys(wireTypes) as SubscriptionType[];
