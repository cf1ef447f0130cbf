import { isDanubeError } from "../../errors.ts";
import { RecentSet } from "../../lib/recent-set.ts";
import { unlessAborted } from "../../lib/single-flight.ts";
import { sleep } from "../../lib/sleep.ts";
import { now } from "../../lib/time.ts";
import type { Delivery } from "../delivery.ts";
import type { PartitionConsumer, Suspicion } from "../partition/ports.ts";
import { needsRepairs, type RepairContext } from "./context.ts";
import { probe } from "./probe-subscription.ts";
import { setPolicy } from "./sixth-delivery-stops-subscription.ts";

const rememberedIds = 10_000;
/** The minimum interval between repair attempts while other consumers prevent the subscription's deletion. */
const tryAgainMs = 60_000;
/**
 * Idle time before the next probe. A shorter time loses fewer messages after a stall, but each probe costs the brokers
 * two writes.
 */
const probeAgainMs = 2_000;

/** The watcher's view of a subscription. */
interface WatchedSubscription {
  /** Returns the subscription's current consumer, which changes after a repair. */
  consumer(): PartitionConsumer;
  /** The options for new consumers. The watcher sets `ackTimeoutMs` from the failure policy. */
  readonly consumerOptions: { ackTimeoutMs?: number | undefined };
  /** Called when the subscription has stalled. `missing` returns the messages that only the probe has received. */
  onStalled(missing: () => Delivery[]): Promise<void>;
}

/** Probes a subscription whenever it may have stopped delivering. */
export interface SubscriptionWatcher {
  /**
   * Reads the subscription's failure policy, or sets a policy if one is needed. Resolves with whether the subscription
   * already existed.
   */
  prepare(signal: AbortSignal): Promise<boolean>;
  /** Starts or restarts watching. Call when the consumer has attached to a broker. */
  start(): void;
  /** Stops watching. Resolves when the probe has ended. */
  stop(): Promise<unknown>;
  onDelivery(delivery: Delivery): void;
  onRepair(hasSucceeded: boolean): void;
  /** Suspends stall detection until `resumed` aborts, because a paused consumer is expected to receive nothing. */
  pauseUntil(resumed: AbortSignal): void;
  suspicions(): Suspicion[];
}

export function createSubscriptionWatcher(context: RepairContext, watched: WatchedSubscription): SubscriptionWatcher {
  const { admin, failed } = context;
  const { topicName: topic, subscription } = context.options;
  const { consumer, consumerOptions, onStalled } = watched;
  const received = new RecentSet<string>(rememberedIds);
  let activeAt = now();
  let repairFailedAt = Number.NEGATIVE_INFINITY;
  /** Whether the latest repair failed and no message has arrived since. */
  let isBeyondRepair = false;
  let pause: AbortSignal | undefined;
  /** Whether the subscription may have existed before its topic was loaded. */
  let mayBeResumed = false;
  let hasAttached = false;
  let isPrepared = false;
  let isProbing = false;
  let stopping = new AbortController();
  let watching: Promise<unknown> = Promise.resolve();

  async function prepare(signal: AbortSignal): Promise<boolean> {
    const known = await admin.subscriptions.failurePolicy(topic, subscription);
    mayBeResumed = known !== undefined;
    const needsPolicy = !known && (await needsRepairs(context, signal));
    consumerOptions.ackTimeoutMs = needsPolicy ? await setPolicy(context) : known?.ackTimeoutMs;
    isPrepared = true;
    return mayBeResumed;
  }

  /** Runs `watch` with retries, because the broker failure that caused a stall may also take down the admin API. */
  async function keepWatching(signal: AbortSignal): Promise<void> {
    for (let failures = 1; !signal.aborted; failures++) {
      try {
        return await watch(signal);
      } catch (error) {
        if (!signal.aborted) {
          failed(`check the health of subscription ${subscription}`, error);
        }
        if (isDanubeError(error) && !error.retryable) {
          return;
        }
        await sleep(Math.min(failures * probeAgainMs, tryAgainMs), signal);
      }
    }
  }

  /**
   * Probes the subscription. A subscription that resumed after a topic move can stall at any time, so it is probed
   * again whenever it is idle.
   */
  async function watch(signal: AbortSignal): Promise<void> {
    if (!isPrepared) {
      await unlessAborted(prepare(signal), signal);
    }
    if (!consumerOptions.ackTimeoutMs || !(await needsRepairs(context, signal))) {
      return;
    }
    const sync = async () => {
      await consumer().flush();
      await needsRepairs(context, signal);
    };
    const probed = { hasCome: (id: string) => received.has(id), quietMs, sync, onStalled };
    while (!signal.aborted) {
      isProbing = true;
      await probe(context, probed, signal).finally(() => (isProbing = false));
      if (!mayBeResumed) {
        return;
      }
      while (!signal.aborted && quietMs() < probeAgainMs) {
        await sleep(probeAgainMs / 4, signal);
      }
    }
  }

  function quietMs(): number {
    const { state, unacknowledged } = consumer().status();
    if (pause?.aborted === false) {
      activeAt = now();
    }
    const isWaiting = state === "attached" && unacknowledged === 0 && now() - repairFailedAt >= tryAgainMs;
    return isWaiting ? now() - activeAt : 0;
  }

  return {
    prepare,
    start() {
      stopping.abort();
      stopping = new AbortController();
      activeAt = now();
      mayBeResumed ||= hasAttached;
      hasAttached = true;
      const { signal } = stopping;
      watching = watching.then(() => keepWatching(signal));
    },
    stop() {
      stopping.abort();
      return watching;
    },
    onDelivery({ id }) {
      activeAt = now();
      isBeyondRepair = false;
      received.add(id);
    },
    onRepair(hasSucceeded) {
      isBeyondRepair = !hasSucceeded;
      mayBeResumed = !hasSucceeded;
      hasAttached = false;
      if (!hasSucceeded) {
        repairFailedAt = now();
      }
    },
    pauseUntil(resumed) {
      pause = resumed;
    },
    suspicions() {
      if (isBeyondRepair) {
        const problem = `subscription ${subscription} is not receiving the messages published to ${topic} and could not be recreated`;
        const fix = "stop all of its consumers, then start one consumer";
        return [{ code: "SUBSCRIPTION_SUSPECT", message: `${problem}; ${fix}` }];
      }
      // An active probe detects stalls more reliably than the session, so suppress the session's suspicion.
      const all = consumer().suspicions();
      return isProbing ? all.filter(({ code }) => code !== "SUBSCRIPTION_SUSPECT") : all;
    },
  };
}
