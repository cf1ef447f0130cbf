import { getSubscriptionFailurePolicy, listSubscriptions } from "../../gen/danube_admin/danube_admin_wire.ts";
import { offsetOfPartitions, type Position, seek } from "../admin/seek.ts";
import { askOwner, type NewFeature } from "../cluster/ask-owner.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { DanubeError } from "../errors.ts";
import { withDetails } from "../lib/error-details.ts";
import { isNonReliable } from "../protocol/is-non-reliable.ts";
import { hasSubscription } from "../protocol/known-subscription.ts";
import { isKept } from "../protocol/topic-admin.ts";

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
    const { subscriptions } = await ask(listSubscriptions, { name });
    if (await isNonReliable(brokers, target, name, { timeoutMs, signal })) {
      throw withDetails(
        new DanubeError("DISPATCH_MISMATCH", `${topic} is non-reliable, and keeps no messages for "from"`),
        details,
      );
    }
    // Each subscription that has had a consumer has a policy, but an administrator may set one before that.
    const hasPolicy =
      (await ask(getSubscriptionFailurePolicy, { topic: name, subscription })).failurePolicy !== undefined;
    const isServed = () => hasSubscription(brokers, target, name, subscription, { timeoutMs, signal });
    if (hasPolicy && (isKept(subscriptions, subscription) !== false || (await isServed()))) {
      const words = `the subscription ${subscription} of ${topic} exists, and keeps its place: "from" is for new ones`;
      return events.warn("FROM_IGNORED", `${words}; admin.subscriptions.seek() moves it`, details);
    }
    const offset = await seek(ask, name, subscription, from);
    if (typeof from === "number" && offset > from) {
      events.warn("MESSAGES_MISSED", `${name} no longer keeps the offsets ${from} to ${offset - 1}`);
    }
  });
}
