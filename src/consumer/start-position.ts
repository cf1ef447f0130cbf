import { offsetOfPartitions, type Position, seek } from "../admin/seek.ts";
import { askOwner, isUnavailableFeature, type NewFeature } from "../cluster/ask-owner.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { DanubeError } from "../errors.ts";
import { withDetails } from "../lib/error-details.ts";
import { isNonReliable } from "../protocol/is-non-reliable.ts";
import { forgetSubscription } from "../protocol/subscription-epochs.ts";
import { hasStoredCursor, recordOf } from "../protocol/topic-admin.ts";
import type { Ask } from "../wire/rpc.ts";

const apiHint = " or createProducer({ subscriptions })";
const details = { options: ["from"], apiHint };
const feature: NewFeature = {
  name: '"from"',
  instead: `without it, create the subscription before the first message, with \`danube subscriptions create\`${apiHint}`,
  details,
};

/**
 * Has a new subscription begin at `from` in one partition. That comes before its first Subscribe, so that a process which dies in between leaves no
 * subscription at the wrong place. Replicas that start together may both do it: the first one then subscribes again.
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
    throw offsetOfPartitions(topic);
  }
  const { brokers, events, attemptTimeoutMs: timeoutMs } = cluster;
  await askOwner(cluster, feature, name, signal, async (ask, target) => {
    const isNew = await isCertainlyNew(ask, name, subscription);
    if (await isNonReliable(brokers, target, name, { timeoutMs, signal })) {
      throw withDetails(
        new DanubeError("DISPATCH_MISMATCH", `${topic} is non-reliable, and keeps no messages for "from"`),
        details,
      );
    }
    if (!isNew) {
      const words = `the subscription ${subscription} of ${topic} exists, and keeps its place: "from" is for new ones`;
      return events.warn("FROM_IGNORED", `${words}; admin.subscriptions.seek() moves it`, details);
    }
    forgetSubscription(topic, subscription);
    const offset = await seek(ask, name, subscription, from);
    if (typeof from === "number" && offset > from) {
      events.warn("MESSAGES_MISSED", `${name} no longer keeps the offsets ${from} to ${offset - 1}`);
    }
  });
}

/**
 * Has a subscription receive all messages of a partition that was added while it was running. Does nothing where brokers or
 * permissions do not allow that: the producer that adds the partition warns of it.
 */
export async function startAtBeginning(
  cluster: Cluster,
  subscription: string,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  const { brokers, attemptTimeoutMs: timeoutMs } = cluster;
  await askOwner(cluster, feature, name, signal, async (ask, target) => {
    const isNew = await isCertainlyNew(ask, name, subscription);
    if (isNew && !(await isNonReliable(brokers, target, name, { timeoutMs, signal }))) {
      await seek(ask, name, subscription, "beginning");
    }
  }).catch((error) => {
    if (!isUnavailableFeature(error)) {
      throw error;
    }
  });
}

/** A broker that has just loaded a topic does not tell a subscription with a backlog from one with only a failure policy. */
async function isCertainlyNew(ask: Ask, topic: string, subscription: string): Promise<boolean> {
  const { hasPolicy, isListed } = await recordOf(ask, topic, subscription);
  if (hasPolicy || !isListed) {
    return !hasPolicy;
  }
  // It has had no consumer. A seek has given it a cursor, or the entry is that of a longer or a deleted subscription.
  return !(await hasStoredCursor(ask, topic, subscription));
}
