import {
  explainConsumerStall,
  getSubscriptionFailurePolicy,
  listSubscriptions,
} from "../../../gen/danube_admin/danube_admin_wire.ts";
import type { Admin } from "../../admin/admin.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { directTarget, type Target } from "../../cluster/connections/connection-pool.ts";
import { type FeatureRequirement, queryOwner } from "../../cluster/routing/admin-query.ts";
import { retryOnOwner } from "../../cluster/routing/owner-retry.ts";
import { unlessAborted } from "../../lib/abort.ts";
import { createKeyedLock } from "../../lib/keyed-lock.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import type { SeedSubscriptions } from "../../producer/hooks.ts";
import type { ResolvedProducerOptions } from "../../producer/options.ts";
import { hasSubscription, probeSubscription } from "../../protocol/subscription-probe.ts";
import { hasStoredCursor, isListed } from "../../protocol/topic-admin.ts";
import { isStatusFailure } from "../../transport/call-failure.ts";
import { Unimplemented } from "../../wire/code.ts";
import type { RpcInvoker } from "../../wire/rpc.ts";
import { classifyConsumerError } from "../errors.ts";

// Finds out whether the `subscriptions` of a producer exist. Admin queries come first, because the only alternative is
// a Nack, which can stay in the subscription's queue; see protocol/subscription-probe.ts.

/**
 * What the admin API reports about a subscription. `"listed"` means that it has neither a consumer nor a cursor: it may
 * be a new subscription, or only a failure policy, which retains no messages.
 */
type Presence = "exists" | "missing" | "listed";

/** Queries about a subscription in the topic or partition `name`. */
export interface PresenceQueries {
  /** Resolves with `undefined` if no admin API is available. */
  lookUp(name: string, subscription: string, signal: AbortSignal): Promise<Presence | undefined>;
  /** Whether the owner has loaded a subscription that may be blocked; `undefined` before Danube 0.10. */
  isLoaded(name: string, subscription: string, signal: AbortSignal): Promise<boolean | undefined>;
  /** Like `isLoaded`, for a subscription that can only be new. Waits for the response, however slow. */
  isNewlyLoaded(name: string, subscription: string, signal: AbortSignal): Promise<boolean | undefined>;
}

const feature: FeatureRequirement = {
  name: '"subscriptions"',
  alternative: 'alternatively, pass "admin" to createProducer()',
};

export function createPresenceQueries(
  cluster: Cluster,
  { subscriptions = [], admin }: ResolvedProducerOptions,
  { hasAdminApi }: SeedSubscriptions,
): PresenceQueries {
  const { brokers, events, attemptTimeoutMs: timeoutMs } = cluster;
  const lock = createKeyedLock();

  function runOnOwner<T>(topic: string, signal: AbortSignal, call: (target: Target) => Promise<T>): Promise<T> {
    return retryOnOwner(cluster, {
      topic,
      signal,
      call: ({ target }) => call(target),
      classify: (reason, owner) => classifyConsumerError(owner ? "Subscribe" : "TopicLookup", reason, topic),
    });
  }

  function queryAdmin(client: Admin, name: string, subscription: string, signal: AbortSignal) {
    return unlessAborted(client.subscriptions.exists(name, subscription), signal).then(
      (exists): Presence => (exists ? "exists" : "missing"),
      (error) => {
        signal.throwIfAborted();
        events.warn("ADMIN_FAILED", `${name}: failed to look up subscription ${subscription}: ${errorText(error)}`);
        return undefined;
      },
    );
  }

  return {
    async lookUp(name, subscription, signal) {
      const ownerPresence = hasAdminApi
        ? await queryOwner(cluster, feature, name, signal, (query) => queryPresence(query, name, subscription)).catch(
            (error) => (signal.aborted ? Promise.reject(error) : undefined),
          )
        : undefined;
      return ownerPresence ?? (admin && queryAdmin(admin, name, subscription, signal));
    },
    async isLoaded(name, subscription, signal) {
      const probe = () =>
        runOnOwner(name, signal, (target) =>
          probeSubscription(brokers, target, name, subscription, { timeoutMs, signal }),
        );
      let result = await probe();
      if (result === "blocked" && subscriptions.length > 1) {
        // On Danube 0.15 and earlier, a blocked Nack also delays the Nacks for the topic's other subscriptions.
        result = await lock(name, signal, probe);
      }
      return result === "blocked" || result;
    },
    isNewlyLoaded: (name, subscription, signal) =>
      runOnOwner(name, signal, (target) => hasSubscription(brokers, target, name, subscription, { timeoutMs, signal })),
  };
}

async function queryPresence(query: RpcInvoker, topic: string, subscription: string): Promise<Presence> {
  const [{ subscriptions }, { consumerCount }] = await Promise.all([
    query(listSubscriptions, { name: topic }),
    query(explainConsumerStall, { topic, subscription }),
  ]);
  const listed = isListed(subscriptions, subscription);
  if (listed === undefined) {
    return (await query(getSubscriptionFailurePolicy, { topic, subscription })).failurePolicy ? "exists" : "missing";
  }
  if (!listed) {
    return "missing";
  }
  return consumerCount > 0n || (await hasStoredCursor(query, topic, subscription)) ? "exists" : "listed";
}

/**
 * Looks for the subscriptions on a seed broker, which often serves the topic. This needs no lookup, so it adds no round
 * trip to `createProducer`. Never rejects, because the owner is queried for whatever is not found here.
 */
export async function findOnSeed(
  { seeds, brokers, attemptTimeoutMs: timeoutMs }: Cluster,
  { topic, subscriptions = [], admin }: ResolvedProducerOptions,
  signal: AbortSignal,
): Promise<SeedSubscriptions> {
  const limits = { timeoutMs, signal };
  let hasAdminApi = true;

  async function exists(target: Target, subscription: string): Promise<boolean> {
    const diagnosis = await brokers
      .unary(target, explainConsumerStall, { topic, subscription }, limits)
      .catch((reason) => {
        if (!isStatusFailure(reason)) {
          throw reason;
        }
        hasAdminApi &&= reason.status !== Unimplemented;
      });
    if (diagnosis?.consumerCount) {
      return true;
    }
    // A subscription without a backlog is not waiting for a publish, so it discards a Nack immediately.
    const mayProbe = diagnosis ? diagnosis.status === "caught_up" : !admin;
    return mayProbe && (await probeSubscription(brokers, target, topic, subscription, limits)) === true;
  }

  const found = await Promise.all(
    subscriptions.map(({ name }) => seeds.query((url) => exists(directTarget(url), name)).catch(() => false)),
  );
  return { hasAdminApi, existing: new Set(subscriptions.filter((_, i) => found[i]).map(({ name }) => name)) };
}
