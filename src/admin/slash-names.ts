import { isSingleConsumer, type SubscriptionType } from "../wire/subscription-type.ts";
import type { Admin } from "./admin.ts";
import type { InternalSubscriptions } from "./subscriptions.ts";

// Brokers truncate a listed subscription name at its first slash. Such a name is found only through its failure policy,
// which retains no messages by itself. The first consumer also stores its type, but exclusive reads like no type at all.
// A failover subscription is exclusive on the broker.

export const slashAdvice =
  "brokers do not distinguish an exclusive or failover subscription with a slash in its name from its failure policy, which retains no messages; start its consumer before the producers, or use a name without a slash";

/** Whether a listed name with a slash is more than a failure policy. Resolves with `undefined` if that is unknown. */
export async function confirmSlashName(
  admin: Pick<Admin, "subscriptions">,
  topic: string,
  subscription: string,
  type: SubscriptionType = "shared",
): Promise<boolean | undefined> {
  if (await (admin.subscriptions as InternalSubscriptions).isEstablished(topic, subscription)) {
    return true;
  }
  return isSingleConsumer(type) ? undefined : false;
}
