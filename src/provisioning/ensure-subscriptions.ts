import type { Cluster } from "../cluster/cluster.ts";
import { DanubeError, isDanubeError } from "../errors.ts";
import { ensureSubscription, type SubscriptionSpec } from "./ensure-subscription.ts";
import { isSubscriptionLoaded } from "./loaded-subscription.ts";

/** Whether a subscription is known to exist in the topic or partition `name`. */
export type KnownSubscriptions = (name: string, subscription: string) => boolean;

export interface SubscriptionsOptions {
  /** Whether the topic or partition `name` has just been created. Its subscriptions start at the earliest message. */
  isNew(name: string): boolean;
  readonly isKnown?: KnownSubscriptions | undefined;
  /** See `ensureSubscription`. */
  readonly queryTimeoutMs?: number;
  /** Called for each subscription that has been created or loaded in the topic or partition `name`. */
  onLoaded?(name: string, subscription: string): void;
  readonly signal: AbortSignal;
}

/**
 * Creates the missing subscriptions of a reliable topic, in each of its partitions `names`. Resolves with `false` if the
 * topic has been deleted meanwhile.
 */
export async function ensureSubscriptions(
  cluster: Cluster,
  names: readonly string[],
  subscriptions: readonly SubscriptionSpec[],
  { isNew, isKnown, queryTimeoutMs, onLoaded, signal }: SubscriptionsOptions,
): Promise<boolean> {
  async function ensureAll(name: string): Promise<void> {
    const specs = isNew(name)
      ? subscriptions.map((spec): SubscriptionSpec => ({ ...spec, type: spec.type ?? "shared", from: "beginning" }))
      : subscriptions.filter((spec) => !isKnown?.(name, spec.name));
    const overLimit: SubscriptionSpec[] = [];
    const ensure = (spec: SubscriptionSpec, mayRetry: boolean) =>
      ensureSubscription(cluster, name, spec, signal, queryTimeoutMs).then(
        (isLoaded) => isLoaded && onLoaded?.(name, spec.name),
        (error: DanubeError) => {
          if (!mayRetry || error.code !== "CONSUMER_LIMIT") {
            throw explainRefusal(error, name, spec);
          }
          overLimit.push(spec);
        },
      );
    await Promise.all(specs.map((spec) => ensure(spec, specs.length > 1)));
    // The temporary consumers may have used up the topic's consumer limit themselves.
    for (const spec of overLimit) {
      await ensure(spec, false);
    }
  }

  try {
    await Promise.all(names.map(ensureAll));
    return true;
  } catch (error) {
    if (!signal.aborted && isDanubeError(error) && error.code === "TOPIC_NOT_FOUND") {
      return false;
    }
    throw error;
  }
}

/**
 * Looks for the subscriptions ahead of `ensureSubscriptions`, so that the round trip overlaps with other calls. Never
 * rejects.
 */
export async function prefetchSubscriptions(
  cluster: Cluster,
  names: readonly string[],
  subscriptions: readonly string[],
  signal: AbortSignal,
): Promise<KnownSubscriptions> {
  const found = new Set<string>();
  async function find(name: string, subscription: string): Promise<void> {
    const owner = await cluster.ownership.owner(name, signal);
    if (owner.assigned && (await isSubscriptionLoaded(cluster, owner, subscription, signal))) {
      found.add(`${name} ${subscription}`);
    }
  }
  await Promise.allSettled(names.flatMap((name) => subscriptions.map((subscription) => find(name, subscription))));
  return (name, subscription) => found.has(`${name} ${subscription}`);
}

function explainRefusal(error: DanubeError, topic: string, { name }: SubscriptionSpec): DanubeError {
  if (error.code !== "PERMISSION_DENIED" && error.code !== "CONSUMER_LIMIT") {
    return error;
  }
  const message = `cannot create subscription ${name} of ${topic}: ${error.message}`;
  return new DanubeError(error.code, message, { cause: error });
}
