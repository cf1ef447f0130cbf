import { topicLookup } from "../../gen/danube/danube_api_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { now } from "../lib/time.ts";
import { isStatusFailure } from "../transport/call-failure.ts";
import { type DispatcherCall, isTimeout } from "./blocked-dispatcher.ts";
import { hasSubscription, noSubscription } from "./subscription-probe.ts";

/** The wait for the subscription, apart from the network. It is short, because a waiting Nack locks its topic. */
const minWaitMs = 200;

/** `"unknown"` means that another call, or the network, may have caused the delay. */
export type CommandQueueState = "responsive" | "blocked" | "unknown";

/**
 * Checks whether a subscription's command queue is full, with a Nack that has no effect. Nacks for a name that does not
 * exist, just before and after, take the same lock but no queue. Rejects if the broker does not respond to those.
 */
export async function checkCommandQueue(
  { brokers, attemptTimeoutMs }: Cluster,
  { target, topic, signal }: DispatcherCall,
  subscription: string,
): Promise<CommandQueueState> {
  const limits = { timeoutMs: attemptTimeoutMs, signal };
  const measureBaseline = () => measureResponseTime(hasSubscription(brokers, target, topic, noSubscription, limits));
  const roundTripMs = await measureResponseTime(brokers.unary(target, topicLookup, { topic }, limits));
  const timeoutMs = Math.ceil(minWaitMs + 4 * roundTripMs);
  const beforeMs = await measureBaseline();
  try {
    await measureResponseTime(hasSubscription(brokers, target, topic, subscription, { timeoutMs, signal }));
    return "responsive";
  } catch (reason) {
    if (!isTimeout(reason) || signal.aborted) {
      throw reason;
    }
  }
  return Math.max(beforeMs, await measureBaseline()) < timeoutMs / 3 ? "blocked" : "unknown";
}

/** Measures a call that has just been sent. An error from the broker counts as a response. */
async function measureResponseTime(call: Promise<unknown>): Promise<number> {
  const startedAt = now();
  await call.catch((reason) => {
    if (isTimeout(reason) || !isStatusFailure(reason)) {
      throw reason;
    }
  });
  return now() - startedAt;
}
