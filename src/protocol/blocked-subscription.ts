import type { Cluster } from "../cluster/cluster.ts";
import { sleep } from "../lib/sleep.ts";
import { timeLimit } from "../lib/time-limit.ts";
import type { DispatcherCall } from "./blocked-dispatcher.ts";
import { hasSubscription } from "./known-subscription.ts";

const controlMs = 2_000;
/** How much longer than the control call the subscription may take. */
const graceMs = 1_000;

/**
 * Whether a subscription's command queue is full. Sends two Nacks that have no effect, one to the subscription and one
 * to a name that does not exist. If only the first hangs, the cause is neither the network nor a lock on the topic.
 */
export async function isSubscriptionBlocked(
  { brokers }: Cluster,
  { target, topic, signal }: DispatcherCall,
  subscription: string,
): Promise<boolean> {
  const timeoutMs = controlMs + graceMs;
  const limit = timeLimit(timeoutMs, signal);
  const nack = (name: string) => hasSubscription(brokers, target, topic, name, { timeoutMs, signal: limit.signal });
  async function outlastControl(): Promise<boolean> {
    await nack(crypto.randomUUID());
    await sleep(graceMs, limit.signal);
    return !limit.signal.aborted;
  }
  try {
    return await Promise.race([nack(subscription).then(() => false), outlastControl()]);
  } catch {
    // The caller's next call fails in the same way, and reports the cause.
    signal.throwIfAborted();
    return false;
  } finally {
    limit.end();
  }
}
