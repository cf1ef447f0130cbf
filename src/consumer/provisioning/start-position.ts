import { type Position, partitionedOffsetError, seek } from "../../admin/seek.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { Target } from "../../cluster/connections/connection-pool.ts";
import { type FeatureRequirement, isUnavailableFeature, queryOwner } from "../../cluster/operations/admin-query.ts";
import { queryDispatch } from "../../cluster/operations/query-dispatch.ts";
import { fetchSubscriptionRecord, hasStoredCursor } from "../../cluster/operations/topic-admin.ts";
import { forgetSubscription } from "../../cluster/topics/subscription-epochs.ts";
import { DanubeError } from "../../errors.ts";
import { withDetails } from "../../lib/error-details.ts";
import type { RpcInvoker } from "../../wire/rpc.ts";

const apiHint = " or createProducer({ subscriptions })";
const details = { options: ["from"], apiHint };
const feature: FeatureRequirement = {
  name: '"from"',
  alternative: `alternatively, create the subscription before publishing, with \`danube-js subscriptions create\`${apiHint}`,
  details,
};

/**
 * Moves the cursor of a new subscription to the `from` position in one partition. This happens before the first
 * Subscribe, so that a crash between the two calls cannot leave the cursor at the wrong position. Two replicas that
 * start together may both seek, in which case the first replica resubscribes.
 */
export async function setStartPosition(
  cluster: Cluster,
  { topic, subscription, from = "next" }: { topic: string; subscription: string; from?: Position | undefined },
  name: string,
  signal: AbortSignal,
): Promise<void> {
  if (from === "next") {
    return;
  }
  if (typeof from === "number" && name !== topic) {
    throw partitionedOffsetError(topic, "start from a time or from the beginning");
  }
  const { brokers, events, attemptTimeoutMs: timeoutMs } = cluster;
  await queryOwner(cluster, feature, name, signal, async (query, target) => {
    const isNew = await isCertainlyNew(query, name, subscription);
    if ((await queryDispatch(brokers, target, name, { timeoutMs, signal })) === "non-reliable") {
      throw withDetails(
        new DanubeError("DISPATCH_MISMATCH", `cannot use "from": ${topic} is non-reliable and does not store messages`),
        details,
      );
    }
    if (!isNew) {
      return;
    }
    forgetSubscription(topic, subscription);
    const offset = await seek(query, name, subscription, from);
    if (typeof from === "number" && offset > from) {
      const problem = `subscription ${subscription} on ${name} missed ${offset - from} message(s)`;
      events.warn("MESSAGES_MISSED", `${problem}: offsets ${from} to ${offset - 1} are no longer retained`);
    }
  });
}

/**
 * Starts a running subscription at the beginning of a newly added partition. Does nothing if the broker version or the
 * client's permissions do not allow seeking. In that case, the producer that adds the partition emits a warning.
 */
export async function startAtBeginning(
  cluster: Cluster,
  subscription: string,
  name: string,
  signal: AbortSignal,
  onRetry: (error: DanubeError) => void,
): Promise<void> {
  const { brokers, attemptTimeoutMs: timeoutMs } = cluster;
  async function seekIfNew(query: RpcInvoker, target: Target): Promise<void> {
    const isNew = await isCertainlyNew(query, name, subscription);
    if (isNew && (await queryDispatch(brokers, target, name, { timeoutMs, signal })) !== "non-reliable") {
      await seek(query, name, subscription, "beginning");
    }
  }
  await queryOwner(cluster, feature, name, signal, seekIfNew, onRetry).catch((error) => {
    if (!isUnavailableFeature(error)) {
      throw error;
    }
  });
}

/**
 * Checks whether the subscription is known not to exist. Just after loading a topic, a broker reports a subscription
 * that has a backlog in the same way as one that has only a failure policy.
 */
async function isCertainlyNew(query: RpcInvoker, topic: string, subscription: string): Promise<boolean> {
  const { hasPolicy, isListed } = await fetchSubscriptionRecord(query, topic, subscription);
  if (hasPolicy || !isListed) {
    return !hasPolicy;
  }
  // The subscription has had no consumer. Either a seek gave it a cursor, or the listed entry belongs to a deleted
  // subscription or to a subscription whose longer name the broker truncated.
  return !(await hasStoredCursor(query, topic, subscription));
}
