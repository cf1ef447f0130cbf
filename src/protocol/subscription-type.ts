import { ConsumerRequest_SubscriptionType as WireType } from "../../gen/danube/danube_api_wire.ts";

/**
 * How the consumers of one subscription share its messages:
 *
 * - `"shared"`: each message goes to one of them.
 * - `"exclusive"`: one of them gets all. The last to subscribe takes over, and the others stand by.
 * - `"failover"`: the same as `"exclusive"`.
 * - `"key-shared"`: messages of one key go to the same one, one after the other. Needs brokers from Danube 0.12 on, which up to 0.18 can lose messages
 *   of reliable topics with it: there, `"exclusive"` with `partitions: { share, of }` does the same.
 */
export type SubscriptionType = "shared" | "exclusive" | "failover" | "key-shared";

/**
 * The type that brokers are told. Failover is told as exclusive: in both one consumer gets everything, and another one of the same name takes over. With
 * failover, brokers up to 0.18 (`standby-never-takes-over`) also let a consumer of another name in, and never give it a message, even after the first one has gone; with
 * exclusive they refuse it, and the program hears of it.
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
