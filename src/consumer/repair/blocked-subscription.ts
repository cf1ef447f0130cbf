import { isTimeout } from "../../protocol/blocked-dispatcher.ts";
import { hasSubscription } from "../../protocol/known-subscription.ts";
import { needsRepairs, type RepairContext } from "./context.ts";
import { unsubscribe } from "./probe-subscription.ts";
import { reportRenewal } from "./report-renewal.ts";
import { setPolicy } from "./sixth-delivery-stops-subscription.ts";

const answerMs = 3_000;

/**
 * Recreates a subscription that no longer processes commands, such as one whose cursor is past the end of the log on
 * Danube 0.16 and earlier. Call this before Subscribe. The broker would never respond to the Subscribe call but would
 * still register a consumer, which prevents the subscription from being deleted.
 */
export async function unblock(context: RepairContext, signal: AbortSignal): Promise<void> {
  const { admin } = context;
  const { topicName: topic, subscription } = context.options;
  // If the broker responds to another call between two timeouts, the subscription is blocked and the broker is not
  // merely slow.
  const isBlocked =
    (await isUnanswered(context, signal)) &&
    (await needsRepairs(context, signal)) &&
    (await isUnanswered(context, signal));
  if (isBlocked) {
    const policy = await admin.subscriptions.failurePolicy(topic, subscription);
    if (await unsubscribe(context, subscription, signal)) {
      await setPolicy(context, policy);
      reportRenewal(context, { late: 0, isComplete: false });
    }
  }
}

async function isUnanswered({ cluster, options }: RepairContext, signal: AbortSignal): Promise<boolean> {
  const { topicName, subscription } = options;
  try {
    const { target } = await cluster.ownership.owner(topicName, signal);
    await hasSubscription(cluster.brokers, target, topicName, subscription, { timeoutMs: answerMs, signal });
    return false;
  } catch (reason) {
    return isTimeout(reason);
  }
}
