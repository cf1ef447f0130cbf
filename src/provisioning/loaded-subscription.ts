import { nack } from "../../gen/danube/danube_api_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Owner } from "../cluster/routing/ownership.ts";
import { now } from "../lib/time.ts";
import { CallFailure, isStatusFailure } from "../transport/call-failure.ts";
import { DeadlineExceeded } from "../wire/code.ts";

/** A name that no subscription has. */
export const noSubscription = "danube-js: no subscription";
/** An offset that no message has. */
const noOffset = 2n ** 64n - 1n;
/** How long a Nack may wait for its subscription, apart from the network. */
const queueWaitMs = 500;

/**
 * Whether the owner has loaded a subscription, which it does from the first Subscribe until it unloads the topic. One
 * that is not loaded has no consumer, and may not exist. Rejects with `CallFailure`.
 *
 * The admin API does not report this, so the query nacks a message that does not exist. It needs only `Consume`.
 */
export async function isSubscriptionLoaded(
  { brokers, attemptTimeoutMs }: Cluster,
  { target, topic }: Pick<Owner, "target" | "topic">,
  subscription: string,
  signal: AbortSignal,
): Promise<boolean> {
  async function query(subscriptionName: string, timeoutMs: number): Promise<boolean> {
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

  if (subscription === noSubscription) {
    return query(subscription, attemptTimeoutMs);
  }
  const isLoaded = await query(subscription, Math.min(attemptTimeoutMs, 2 * queueWaitMs)).catch(ignoreTimeout);
  if (isLoaded !== undefined) {
    return isLoaded;
  }
  // A consumer that has stopped reading blocks the calls for its subscription (`unread-stream-blocks-subscription`). If
  // a Nack for another name gets through, then only a loaded subscription can delay this one.
  const startedAt = now();
  await query(noSubscription, attemptTimeoutMs);
  return (await query(subscription, Math.ceil(queueWaitMs + 4 * (now() - startedAt))).catch(ignoreTimeout)) ?? true;
}

function ignoreTimeout(reason: unknown): undefined {
  if (!(reason instanceof CallFailure && (reason.kind === "deadline" || reason.status === DeadlineExceeded))) {
    throw reason;
  }
}
