import { nack, topicLookup } from "../../gen/danube/danube_api_wire.ts";
import {
  explainConsumerStall,
  getSubscriptionFailurePolicy,
  getTopicTimeRange,
} from "../../gen/danube_admin/danube_admin_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { onAbort } from "../lib/abort.ts";
import { now } from "../lib/time.ts";
import { waitFor } from "../lib/timeout.ts";
import { sleep } from "../lib/timers.ts";
import { CallFailure, isStatusFailure } from "../transport/call-failure.ts";
import { isHttpFailure } from "../transport/grpc/status.ts";
import * as Code from "../wire/code.ts";
import type { RpcInvoker } from "../wire/rpc.ts";
import { type DispatcherCall, isTimeout } from "./blocked-dispatcher.ts";

// No call reports whether a subscription is loaded, so the probe nacks a nonexistent message. The broker queues such a
// Nack for the subscription. A subscription that is blocked until the next publish does not empty its queue, and once
// 32 commands are queued, further Nacks and its consumers' Subscribe calls hang. Prefer the mode "exists".

/**
 * - `"blocked"`: the subscription is loaded, and its command queue is full.
 * - `"unknown"`: the Nack got no response, but another call or the network may have caused the delay.
 * - `"unsupported"`: the broker does not support Nack.
 */
export type SubscriptionState = "present" | "absent" | "blocked" | "unknown" | "unsupported";

/** A name that no subscription has. A Nack for it is never queued. */
export const noSubscription = "danube-js: no subscription";
/** Matches a Nack's error if the broker does not serve the topic. The last two wordings are those of Danube 0.23. */
const missingTopicPattern = /topic \S+ (not found|does not exist|is not served)/i;
/** An offset that no message has. */
const noOffset = 2n ** 64n - 1n;
/** The wait for the subscription, apart from the network. It is short, because a waiting Nack locks its topic. */
const minWaitMs = 200;
/** The wait for a topic's lock, before and after a lookup. Both must fit into the time for which a probe holds it. */
const lockWaitMs = 50;
/** Calls also wait for a subscription that is only saturated, but not for this long. */
const stuckAfterMs = 5_000;

/** Whether the probe has proved that the subscription is there. */
export function isLoaded(state: SubscriptionState): boolean {
  return state === "present" || state === "blocked";
}

/** Whether the subscription's command queue may be full. */
export function mayBeBlocked(state: SubscriptionState): boolean {
  return state === "blocked" || state === "unknown";
}

interface ProbeCall extends DispatcherCall {
  /**
   * Whether to reject with NOT_FOUND if the broker does not serve the topic. Set it before a Subscribe, which could
   * make a former owner reclaim the topic.
   */
  readonly requiresTopic?: boolean;
}

type Brokers = Pick<Cluster, "brokers" | "attemptTimeoutMs">;

/**
 * Queries a topic's owner about a subscription. A subscription is loaded from its first consumer until the topic is
 * unloaded, and it exists until it is deleted. Rejects with `CallFailure`.
 *
 * | Mode       | Danube                        | Calls                                                           |
 * | ---------- | ----------------------------- | --------------------------------------------------------------- |
 * | `"exists"` | 0.17 or later, `ManageTopic`  | Admin queries. As `"loaded"` if they find no consumer or cursor |
 * | `"exists"` | otherwise                     | An admin query, which fails                                     |
 * | `"loaded"` | 0.10 or later                 | One Nack. If it waits, a lookup and three more                  |
 * | `"loaded"` | 0.9 and earlier               | One Nack, with the result `"unsupported"`                       |
 *
 * The mode `"exists"` opens the log, so the broker must have just confirmed that it has loaded the topic. Its admin
 * queries time out after `queryTimeoutMs`.
 */
export async function probeSubscription(
  cluster: Brokers,
  call: ProbeCall,
  subscription: string,
  mode: "exists" | "loaded",
  queryTimeoutMs: number = cluster.attemptTimeoutMs,
): Promise<SubscriptionState> {
  const record = mode === "exists" ? await findRecord(cluster, call, subscription, queryTimeoutMs) : undefined;
  if (record === "in use") {
    return "present";
  }
  const controller = new AbortController();
  const stopListening = onAbort(call.signal, () => controller.abort());
  const abortable = { ...call, signal: controller.signal };
  const first = await Promise.race([
    sendNack(cluster, abortable, subscription, cluster.attemptTimeoutMs),
    overtake(cluster, abortable),
  ]).finally(() => {
    stopListening?.();
    controller.abort();
  });
  const state = typeof first === "string" ? first : await checkQueue(cluster, call, subscription, first.roundTripMs);
  return state === "unknown" && record === "none" ? "absent" : state;
}

/**
 * Whether a call is waiting for a full queue of the topic, which locks it on Danube 0.15 and earlier. Has no side effect.
 * Rejects with `CallFailure`.
 */
export async function isTopicLocked(cluster: Brokers, call: DispatcherCall): Promise<boolean> {
  // Never canceled, because a slow broker with many topics would get a flood of resets.
  const response = sendNack(cluster, call, noSubscription, cluster.attemptTimeoutMs);
  if (!(await waitFor(response, lockWaitMs))) {
    // If a later lookup overtakes the Nack, neither the network nor a slow broker has caused its delay.
    await lookUp(cluster, call);
    if (!(await waitFor(response, lockWaitMs))) {
      return true;
    }
  }
  await response;
  return false;
}

/**
 * Whether the subscription's queue takes no command for seconds, although the broker responds. Unlike the result
 * `"blocked"`, this holds while other calls wait too, but it locks the topic meanwhile. Rejects with `CallFailure`.
 */
export async function isQueueStuck(cluster: Brokers, call: DispatcherCall, subscription: string): Promise<boolean> {
  try {
    await sendNack(cluster, call, subscription, stuckAfterMs);
    return false;
  } catch (reason) {
    if (!isTimeout(reason)) {
      throw reason;
    }
    await lookUp(cluster, call);
    return true;
  }
}

/** `"listed"` may be a subscription that has acknowledged nothing, or only a failure policy, which retains nothing. */
async function findRecord(
  { brokers }: Brokers,
  { target, topic, signal }: DispatcherCall,
  subscription: string,
  timeoutMs: number,
): Promise<"in use" | "listed" | "none"> {
  const query: RpcInvoker = (rpc, request) => brokers.unary(target, rpc, request, { timeoutMs, signal });
  if (subscription.includes("/")) {
    // The broker cannot look up such a name. It stores a type with the first consumer, but that of exclusive is 0.
    const { failurePolicy, subscriptionType } = await query(getSubscriptionFailurePolicy, { topic, subscription });
    return subscriptionType !== 0 ? "in use" : failurePolicy ? "listed" : "none";
  }
  const explain = () => query(explainConsumerStall, { topic, subscription });
  // This call always fails if the owner lacks offset 0, so its result is awaited only where it is needed.
  const range = query(getTopicTimeRange, { name: topic });
  range.catch(() => {});
  const { status, consumerCount, backlog } = await explain();
  if (status === "subscription_not_found") {
    return "none";
  }
  if (consumerCount > 0n) {
    return "in use";
  }
  const { hasMessages, maxOffset } = await range;
  // Without a stored cursor, the broker counts the whole log as backlog. Query again, because a message that was
  // published between the two calls would look acknowledged.
  const end = hasMessages ? maxOffset + 1n : 0n;
  return backlog < end && (await explain()).backlog < end ? "in use" : "listed";
}

async function sendNack(
  { brokers }: Brokers,
  { target, topic: topicName, signal, requiresTopic }: ProbeCall,
  subscriptionName: string,
  timeoutMs: number,
): Promise<SubscriptionState> {
  const msgId = { producerId: 0n, topicName, brokerAddr: "", topicOffset: noOffset };
  try {
    await brokers.unary(target, nack, { msgId, subscriptionName }, { timeoutMs, signal });
    return "present";
  } catch (reason) {
    if (isStatusFailure(reason) && !isHttpFailure(reason)) {
      if (reason.status === Code.Unimplemented) {
        return "unsupported";
      }
      const lacksTopic = missingTopicPattern.test(reason.message);
      if (requiresTopic && lacksTopic) {
        throw new CallFailure("status", `${target.url} no longer serves the topic`, { status: Code.NotFound });
      }
      if (lacksTopic || /subscription not found/i.test(reason.message)) {
        return "absent";
      }
    }
    throw reason;
  }
}

/** Resolves once a later lookup has overtaken the Nack, which shows that the network is not the cause of its delay. */
async function overtake(cluster: Brokers, call: DispatcherCall): Promise<{ roundTripMs: number }> {
  const { signal } = call;
  const waitMs = Math.min(minWaitMs, cluster.attemptTimeoutMs / 2);
  await sleep(waitMs, signal);
  const startedAt = now();
  await lookUp(cluster, call);
  const roundTripMs = now() - startedAt;
  // After a network delay, both responses arrive at about the same time, in either order.
  await sleep(waitMs / 2, signal);
  signal.throwIfAborted();
  return { roundTripMs };
}

/** Makes a round trip to the broker that needs no lock of the topic. */
async function lookUp(
  { brokers, attemptTimeoutMs: timeoutMs }: Brokers,
  { target, topic, signal }: DispatcherCall,
): Promise<void> {
  await brokers.unary(target, topicLookup, { topic }, { timeoutMs, signal }).catch((reason) => {
    if (!isStatusFailure(reason) || reason.status !== Code.NotFound) {
      throw reason;
    }
  });
}

/**
 * Repeats a Nack that had to wait. On Danube 0.15 and earlier, a waiting call of another subscription delays it too.
 * Nacks for a name that does not exist, just before and after, take the same lock but no queue.
 */
async function checkQueue(
  cluster: Brokers,
  call: ProbeCall,
  subscription: string,
  roundTripMs: number,
): Promise<SubscriptionState> {
  const timeoutMs = Math.ceil(minWaitMs + 4 * roundTripMs);
  const tryNack = (name: string) =>
    sendNack(cluster, call, name, timeoutMs).catch((reason) =>
      isTimeout(reason) && !call.signal.aborted ? undefined : Promise.reject(reason),
    );

  async function isLockFree(): Promise<boolean> {
    const startedAt = now();
    await tryNack(noSubscription);
    return now() - startedAt < timeoutMs / 3;
  }

  const wasLockFree = await isLockFree();
  return (await tryNack(subscription)) ?? (wasLockFree && (await isLockFree()) ? "blocked" : "unknown");
}
