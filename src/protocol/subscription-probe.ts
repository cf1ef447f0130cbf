import { nack, topicLookup } from "../../gen/danube/danube_api_wire.ts";
import type { BrokerClient, CallOptions } from "../cluster/connections/broker-client.ts";
import type { Target } from "../cluster/connections/connection-pool.ts";
import { onAbort } from "../lib/abort.ts";
import { sleep } from "../lib/timers.ts";
import { isStatusFailure } from "../transport/call-failure.ts";
import { isHttpFailure } from "../transport/grpc/status.ts";
import * as Code from "../wire/code.ts";

// No call reports whether a subscription is loaded, so these functions nack a nonexistent message. The broker queues
// such a Nack for the subscription. A subscription that is blocked until the next publish does not empty its queue, and
// once 32 commands are queued, further Nacks and its consumers' Subscribe calls hang. Prefer admin queries.

/** An offset that no message has. */
const noOffset = 2n ** 64n - 1n;
/** A name that no subscription has. */
export const noSubscription = "danube-js: no subscription";
/** How long a Nack may take before the broker's responsiveness is checked. */
const nackWaitMs = 500;

/**
 * Whether the owner has loaded the subscription. A subscription stays loaded from its first consumer until the topic is
 * unloaded. Resolves with `undefined` if the broker does not support Nack (Danube 0.9 and earlier). Rejects with
 * `CallFailure` for other errors, and times out if the subscription's queue is full.
 */
export async function hasSubscription(
  brokers: BrokerClient,
  target: Target,
  topicName: string,
  subscriptionName: string,
  options: CallOptions,
): Promise<boolean | undefined> {
  const msgId = { producerId: 0n, topicName, brokerAddr: "", topicOffset: noOffset };
  try {
    await brokers.unary(target, nack, { msgId, subscriptionName }, options);
    return true;
  } catch (reason) {
    if (isStatusFailure(reason) && !isHttpFailure(reason)) {
      if (reason.status === Code.Unimplemented) {
        return undefined;
      }
      if (/(subscription|topic \S+) not found/i.test(reason.message)) {
        return false;
      }
    }
    throw reason;
  }
}

/**
 * Like {@link hasSubscription}, but cancels the Nack and resolves with `"blocked"` if a lookup that is sent half a
 * second later overtakes it. Only a loaded subscription has a queue that can be full. On Danube 0.15 and earlier, that
 * can also be another subscription of the topic, for as long as a call is waiting for its queue.
 */
export async function probeSubscription(
  brokers: BrokerClient,
  target: Target,
  topic: string,
  subscription: string,
  { timeoutMs, signal }: CallOptions,
): Promise<boolean | "blocked" | undefined> {
  const controller = new AbortController();
  const stopListening = onAbort(signal, () => controller.abort());
  const options = { timeoutMs, signal: controller.signal };
  const waitMs = Math.min(nackWaitMs, timeoutMs / 2);

  async function detectBlocked(): Promise<"blocked"> {
    await sleep(waitMs, controller.signal);
    await brokers.unary(target, topicLookup, { topic }, options).catch((reason) => {
      if (!isStatusFailure(reason) || reason.status !== Code.NotFound) {
        throw reason;
      }
    });
    // After a network delay, both responses arrive at about the same time, in either order.
    await sleep(waitMs / 2, controller.signal);
    controller.signal.throwIfAborted();
    return "blocked";
  }

  try {
    return await Promise.race([hasSubscription(brokers, target, topic, subscription, options), detectBlocked()]);
  } finally {
    stopListening?.();
    controller.abort();
  }
}

/**
 * Whether the broker supports Nack (Danube 0.10 or later). Names no real subscription, so nothing is queued. Rejects
 * with `CallFailure`, for example if the client lacks the permission to consume.
 */
export async function supportsNack(
  brokers: BrokerClient,
  target: Target,
  topic: string,
  options: CallOptions,
): Promise<boolean> {
  return (await probeSubscription(brokers, target, topic, noSubscription, options)) !== undefined;
}
