import { nack } from "../../gen/danube/danube_api_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Owner } from "../cluster/routing/ownership.ts";
import { inheritedReason, noLongerNeeded, onAbort } from "../lib/abort.ts";
import { waitFor } from "../lib/timeout.ts";
import { isStatusFailure } from "../transport/call-failure.ts";

/** A name that no subscription has. */
export const noSubscription = "danube-js: no subscription";
/** An offset that no message has. */
export const noOffset: bigint = 2n ** 64n - 1n;
/** How long a Nack may wait for its subscription, apart from the network. */
const queueWaitMs = 400;

/**
 * Whether the owner has loaded a subscription, which it does from the first Subscribe until it unloads the topic. One
 * that is not loaded has no consumer, and may not exist. Rejects with `CallFailure`.
 *
 * The admin API does not report this, so the query nacks a message that does not exist. It needs only `Consume`.
 */
export async function isSubscriptionLoaded(
  { brokers, attemptTimeoutMs: timeoutMs }: Cluster,
  { target, topic }: Pick<Owner, "target" | "topic">,
  subscription: string,
  signal: AbortSignal,
): Promise<boolean> {
  async function query(subscriptionName: string, signal: AbortSignal): Promise<boolean> {
    const msgId = { producerId: 0n, topicName: topic, brokerAddr: "", topicOffset: noOffset };
    try {
      await brokers.unary(target, nack, { msgId, subscriptionName }, { timeoutMs, signal });
      return true;
    } catch (reason) {
      // A restarted broker does not load a topic for a Nack.
      if (isStatusFailure(reason) && /subscription not found|is not served/i.test(reason.message)) {
        return false;
      }
      throw reason;
    }
  }

  /** Resolves with `undefined` if a later Nack for another name overtakes the query by far. */
  async function queryUnlessBlocked(): Promise<boolean | undefined> {
    const controller = new AbortController();
    const stopListening = onAbort(signal, () => controller.abort(inheritedReason(signal)));
    const response = query(subscription, controller.signal);
    try {
      if (await waitFor(response, queueWaitMs)) {
        return await response;
      }
      await Promise.race([response, query(noSubscription, controller.signal)]);
      return (await waitFor(response, queueWaitMs)) ? await response : undefined;
    } finally {
      stopListening?.();
      controller.abort(noLongerNeeded);
    }
  }

  // A consumer that has stopped reading blocks the calls for its subscription (`unread-stream-blocks-subscription`),
  // which is therefore loaded. One such result could be a lost request.
  return (await queryUnlessBlocked()) ?? (await queryUnlessBlocked()) ?? true;
}
