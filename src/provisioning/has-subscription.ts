import type { Cluster } from "../cluster/cluster.ts";
import { isUnavailableFeature, queryOwner } from "../cluster/operations/admin-query.ts";
import { retryOnOwner } from "../cluster/operations/owner-retry.ts";
import { isEstablished } from "../cluster/operations/topic-admin.ts";
import { CallFailure } from "../transport/call-failure.ts";
import { isSubscriptionLoaded } from "./loaded-subscription.ts";
import { classifyConsumerError } from "./subscribe-errors.ts";

const feature = { name: "finding a subscription", alternative: "alternatively, start one of its consumers" };

/**
 * Whether a subscription of a topic or partition would receive a message that is sent now. Without `ManageTopic`, it
 * is found only if its owner has loaded it.
 */
export async function hasSubscription(
  cluster: Cluster,
  topic: string,
  subscription: string,
  signal: AbortSignal,
): Promise<boolean> {
  const isLoaded = await retryOnOwner(cluster, {
    topic,
    signal,
    needsLookup: true,
    call: (owner) =>
      owner.assigned
        ? isSubscriptionLoaded(cluster, owner, subscription, signal)
        : Promise.reject(new CallFailure("refused", `no broker currently serves ${topic}`)),
    classify: (reason, owner) => classifyConsumerError(owner ? "Subscribe" : "TopicLookup", reason, topic),
  });
  return (
    isLoaded ||
    queryOwner(cluster, feature, topic, signal, (query) => isEstablished(query, topic, subscription)).catch((error) =>
      isUnavailableFeature(error) ? false : Promise.reject(error),
    )
  );
}
