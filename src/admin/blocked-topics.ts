import { BrokerAdmin, type BrokerInfo } from "../../gen/danube_admin/danube_admin_pb.ts";
import { directTarget } from "../cluster/connections/connection-pool.ts";
import { DanubeError } from "../errors.ts";
import { now } from "../lib/time.ts";
import { sleep } from "../lib/timers.ts";
import type { DispatcherCall } from "../protocol/blocked-dispatcher.ts";
import { supportsExtendVisibility } from "../protocol/feature-probes.ts";
import { isQueueStuck, isTopicLocked, noSubscription, probeSubscription } from "../protocol/subscription-probe.ts";
import type { TopicSummary } from "./admin.ts";
import type { AdminCalls, ClientApi } from "./calls.ts";
import { listSubscriptionNames } from "./find-topics.ts";

// On Danube 0.15.1, an unload adds two commands to the queue of each subscription. If a blocked subscription has no
// capacity for them, the broker never finishes this unload or any later one, and those topics get no new owner.
//
// Only a Nack shows that a queue is full, but in any other blocked queue it takes a place that the unload may need. So
// a subscription is probed only if some call is already waiting for it, as those of a consumer that cannot connect do.
// Such a call locks its topic, which identifies the subscription only if the topic has no other.

/** Exceeds the 2 s between the probes of a consumer that cannot connect; see new-subscription-waits-for-publish.ts. */
const watchMs = 2_500;
/** Short enough to meet such a probe, which locks the topic for 300 ms. */
const watchIntervalMs = 100;

/**
 * Rejects with `UNAVAILABLE` if a blocked subscription would make the unload of one of `parts` hang. Resolves if that
 * cannot be proved, so that an unload needs no further permission or route.
 */
export async function checkNotBlocked(calls: AdminCalls, parts: readonly TopicSummary[]): Promise<void> {
  const reliableParts = parts.filter(({ dispatch }) => dispatch === "reliable");
  const blocked = await findBlocked(calls, reliableParts).catch(() => []);
  if (blocked.length > 0) {
    const problem = `cannot unload ${blocked.join(", ")}: a subscription is blocked on the broker`;
    const effect = "the unload would hang and leave topics without an owner, so nothing was moved";
    const fix = 'see "Unblock a partition" in docs/recovery.md';
    throw new DanubeError("UNAVAILABLE", `${problem}; ${effect}; ${fix}`, { retryable: false });
  }
}

async function findBlocked(calls: AdminCalls, parts: readonly TopicSummary[]): Promise<string[]> {
  const { brokers } = await calls.call(BrokerAdmin.method.listBrokers, {}, "the cluster");
  const results = brokers.map((broker) => {
    const topics = parts.filter((part) => part.broker === broker.brokerId).map(({ topic }) => topic);
    return findBlockedOn(calls, broker, topics).catch(() => []);
  });
  return (await Promise.all(results)).flat();
}

async function findBlockedOn(calls: AdminCalls, owner: BrokerInfo, topics: readonly string[]): Promise<string[]> {
  const [first] = topics;
  if (first === undefined) {
    return [];
  }
  const target = directTarget(await calls.resolveUrl(owner.brokerAddr));
  const callFor = (topic: string): DispatcherCall => ({ target, topic, signal: calls.clientApi.closed });
  if (!(await canWatch(calls.clientApi, callFor(first)))) {
    return [];
  }
  const results = await Promise.all(topics.map((topic) => isBlocked(calls, callFor(topic)).catch(() => false)));
  return topics.filter((_, index) => results[index]);
}

/** Danube 0.9 and earlier have no Nack, and on 0.17 or later, a waiting one does not lock its topic. */
async function canWatch(api: ClientApi, call: DispatcherCall): Promise<boolean> {
  // An operator may have a route only to the admin port.
  const options = { timeoutMs: Math.min(api.attemptTimeoutMs, watchMs), signal: call.signal };
  return (
    !(await supportsExtendVisibility(api.brokers, call.target, options)) &&
    (await probeSubscription(api, call, noSubscription, "loaded")) !== "unsupported"
  );
}

async function isBlocked(calls: AdminCalls, call: DispatcherCall): Promise<boolean> {
  const [subscription, ...others] = await listSubscriptionNames(calls, [call]);
  return (
    subscription !== undefined &&
    others.length === 0 &&
    (await hasWaitingCall(calls.clientApi, call)) &&
    (await isQueueStuck(calls.clientApi, call, subscription))
  );
}

async function hasWaitingCall(api: ClientApi, call: DispatcherCall): Promise<boolean> {
  for (const deadline = now() + watchMs; now() < deadline; await sleep(watchIntervalMs)) {
    if (await isTopicLocked(api, call)) {
      return true;
    }
  }
  return false;
}
