import { type Position, partitionedOffsetError, seek } from "../../admin/seek.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { type FeatureRequirement, queryOwner } from "../../cluster/operations/admin-query.ts";
import { queryDispatch } from "../../cluster/operations/query-dispatch.ts";
import { fetchSubscriptionRecord, hasStoredCursor } from "../../cluster/operations/topic-admin.ts";
import { forgetSubscription } from "../../cluster/topics/subscription-epochs.ts";
import { DanubeError, isDanubeError } from "../../errors.ts";
import { withDetails } from "../../lib/error-details.ts";
import type { RpcInvoker } from "../../wire/rpc.ts";

const details = { options: ["from"] };
const feature: FeatureRequirement = {
  name: 'a time or an offset in "from"',
  alternative: "alternatively, start from the beginning",
  details,
};

interface Start {
  readonly topic: string;
  readonly subscription: string;
  readonly from?: Position | undefined;
}

export function needsSeek(from: Position | undefined): from is Date | number {
  return from !== undefined && from !== "next" && from !== "beginning";
}

/**
 * Moves the cursor of a new subscription to a time or an offset, which Subscribe cannot specify. This happens before the
 * first Subscribe, so that a crash between the two calls cannot leave the cursor at the wrong position. Two replicas
 * that start together may both seek, in which case the first replica resubscribes.
 */
export async function setStartPosition(
  cluster: Cluster,
  { topic, subscription, from }: Start,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  if (!needsSeek(from)) {
    return;
  }
  if (typeof from === "number" && name !== topic) {
    throw partitionedOffsetError(topic, "start from a time or from the beginning");
  }
  const { brokers, events, attemptTimeoutMs: timeoutMs } = cluster;
  await queryOwner(cluster, feature, name, signal, async (query, target) => {
    const isNew = await isCertainlyNew(query, name, subscription);
    if ((await queryDispatch(brokers, target, name, { timeoutMs, signal })) === "non-reliable") {
      throw nonReliableError(topic);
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

/** Rewords the broker's refusal to start at the beginning of a non-reliable topic. */
export function explainStartError({ topic, from }: Start, error: unknown): unknown {
  return from === "beginning" && isDanubeError(error) && error.code === "DISPATCH_MISMATCH"
    ? nonReliableError(topic, error)
    : error;
}

function nonReliableError(topic: string, cause?: unknown): DanubeError {
  const message = `cannot use "from": ${topic} is non-reliable and does not store messages`;
  return withDetails(new DanubeError("DISPATCH_MISMATCH", message, { cause }), details);
}

/** Checks whether the subscription is known not to exist. It may have a failure policy nevertheless. */
async function isCertainlyNew(query: RpcInvoker, topic: string, subscription: string): Promise<boolean> {
  const { hasPolicy, isListed } = await fetchSubscriptionRecord(query, topic, subscription);
  if (isListed === false) {
    return true;
  }
  if (hasPolicy || isListed === undefined) {
    return !hasPolicy;
  }
  // The subscription has had no consumer. Either a seek gave it a cursor, or the listed entry belongs to a deleted
  // subscription or to a subscription whose longer name the broker truncated.
  return !(await hasStoredCursor(query, topic, subscription));
}
