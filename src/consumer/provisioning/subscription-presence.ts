import type { Admin } from "../../admin/admin.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { directTarget, type Target } from "../../cluster/connections/connection-pool.ts";
import { type FeatureRequirement, queryOwner } from "../../cluster/operations/admin-query.ts";
import { retryOnOwner } from "../../cluster/operations/owner-retry.ts";
import { brokerTopicNames } from "../../cluster/topics/partition-layout.ts";
import { unlessAborted } from "../../lib/abort.ts";
import { createKeyedLock } from "../../lib/keyed-lock.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import type { PrefetchedSubscriptions } from "../../producer/hooks.ts";
import type { ResolvedProducerOptions } from "../../producer/options.ts";
import { isLoaded, probeSubscription, type SubscriptionState } from "../../protocol/subscription-probe.ts";
import { isStatusFailure } from "../../transport/call-failure.ts";
import { Unimplemented } from "../../wire/code.ts";
import { classifyConsumerError } from "../errors.ts";

// Finds the broker to query about the `subscriptions` of a producer; see protocol/subscription-probe.ts.

/** Queries about a subscription in the topic or partition `name`. */
export interface PresenceQueries {
  /** Resolves with `undefined` if no admin API is available. */
  exists(name: string, subscription: string, signal: AbortSignal): Promise<boolean | undefined>;
  /** Whether the owner has loaded the subscription. */
  loadState(name: string, subscription: string, signal: AbortSignal): Promise<SubscriptionState>;
}

const feature: FeatureRequirement = {
  name: '"subscriptions"',
  alternative: 'alternatively, pass "admin" to createProducer()',
};

export function createPresenceQueries(
  cluster: Cluster,
  { subscriptions = [], admin }: ResolvedProducerOptions,
  { hasAdminApi }: PrefetchedSubscriptions,
): PresenceQueries {
  const lock = createKeyedLock();

  function existsOnOwner(topic: string, subscription: string, signal: AbortSignal): Promise<boolean | undefined> {
    return queryOwner(cluster, feature, topic, signal, (_, target) =>
      probeSubscription(cluster, { target, topic, signal }, subscription, "exists"),
    ).then(
      (state) => state !== "absent",
      (error) => (signal.aborted ? Promise.reject(error) : undefined),
    );
  }

  async function existsInAdmin(client: Admin, name: string, subscription: string, signal: AbortSignal) {
    const exists = await unlessAborted(client.subscriptions.exists(name, subscription), signal).catch((error) => {
      signal.throwIfAborted();
      cluster.events.warn(
        "ADMIN_FAILED",
        `${name}: failed to look up subscription ${subscription}: ${errorText(error)}`,
      );
      return undefined;
    });
    // The admin API may lag behind a consumer that has just connected.
    return exists === false ? isLoaded(await loadState(name, subscription, signal)) : exists;
  }

  async function loadState(topic: string, subscription: string, signal: AbortSignal): Promise<SubscriptionState> {
    const probe = () =>
      retryOnOwner(cluster, {
        topic,
        signal,
        call: ({ target }) => probeSubscription(cluster, { target, topic, signal }, subscription, "loaded"),
        classify: (reason, owner) => classifyConsumerError(owner ? "Subscribe" : "TopicLookup", reason, topic),
      });
    const state = await probe();
    // The probes of the other subscriptions may have held the topic's lock.
    return state === "unknown" && subscriptions.length > 1 ? lock(topic, signal, probe) : state;
  }

  return {
    async exists(name, subscription, signal) {
      const exists = hasAdminApi ? await existsOnOwner(name, subscription, signal) : undefined;
      return exists ?? (admin && existsInAdmin(admin, name, subscription, signal));
    },
    loadState,
  };
}

/**
 * Looks for the subscriptions while the producers are being created, which adds no round trip to `createProducer`. For a
 * non-partitioned topic, it queries a seed broker, which often serves the topic and needs no lookup. Never rejects, because
 * the owner is queried again for whatever is not found here.
 */
export async function prefetchSubscriptions(
  cluster: Cluster,
  { topic, partitions, subscriptions = [], admin }: ResolvedProducerOptions,
  signal: AbortSignal,
): Promise<PrefetchedSubscriptions> {
  const found = new Set<string>();
  let hasAdminApi = true;

  function probe(target: Target, name: string, subscription: string): Promise<SubscriptionState> {
    const call = { target, topic: name, signal };
    return probeSubscription(cluster, call, subscription, "exists").catch((reason) => {
      if (!isStatusFailure(reason)) {
        throw reason;
      }
      hasAdminApi &&= reason.status !== Unimplemented;
      // An idle partition would collect a Nack from every start.
      return admin || partitions ? "unknown" : probeSubscription(cluster, call, subscription, "loaded");
    });
  }

  async function find(name: string, subscription: string): Promise<void> {
    const owner = partitions ? await cluster.ownership.owner(name, signal) : undefined;
    const state = owner
      ? await probe(owner.target, name, subscription)
      : await cluster.seeds.query((url) => probe(directTarget(url), name, subscription));
    if (isLoaded(state)) {
      found.add(`${name} ${subscription}`);
    }
  }

  const names = brokerTopicNames(topic, partitions);
  await Promise.allSettled(names.flatMap((name) => subscriptions.map((spec) => find(name, spec.name))));
  return { hasAdminApi, has: (name, subscription) => found.has(`${name} ${subscription}`) };
}
