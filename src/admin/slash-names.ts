import { isSingleConsumer, type SubscriptionType } from "../protocol/subscription-type.ts";

// Brokers truncate a listed subscription name at its first slash. Such a name is found only through its failure policy,
// which retains no messages by itself. The first consumer also stores its type, but exclusive reads like no type at all.
// A failover subscription is exclusive on the broker.

/** Queries whether a consumer has stored a type other than exclusive. */
type StoredTypeQuery = (topic: string, subscription: string) => Promise<boolean>;

/** The query of each `admin.subscriptions`. It is kept here, because it is not part of the public API. */
export const storedTypeQueries: WeakMap<object, StoredTypeQuery> = /* @__PURE__ */ new WeakMap();

export const slashAdvice =
  "brokers do not distinguish an exclusive or failover subscription with a slash in its name from its failure policy, which retains no messages; start its consumer before the producers, or use a name without a slash";

/** Whether a listed name with a slash is more than a failure policy. Resolves with `undefined` if that is unknown. */
export async function confirmSlashName(
  admin: { readonly subscriptions: object },
  topic: string,
  subscription: string,
  type: SubscriptionType = "shared",
): Promise<boolean | undefined> {
  const hasStoredType = await storedTypeQueries.get(admin.subscriptions)?.(topic, subscription);
  // An admin client from another copy of the package has no query, so its listing is trusted.
  if (hasStoredType ?? true) {
    return true;
  }
  return isSingleConsumer(type) ? undefined : false;
}
