import type { Admin } from "../../admin/admin.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { type DanubeError, isDanubeError } from "../../errors.ts";
import { untilAborted } from "../../lib/on-abort.ts";
import { sleep } from "../../lib/sleep.ts";
import { timeLimit } from "../../lib/time-limit.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import { isSubscriptionBlocked } from "../../protocol/blocked-subscription.ts";
import type { Delivery } from "../delivery.ts";
import { endedMs } from "../partition/consumer-stream.ts";
import { createPartitionConsumer } from "../partition/partition-consumer.ts";
import type { PartitionConsumer, PartitionEvent, PartitionOptions } from "../partition/ports.ts";
import { Backfill, type Backfilled } from "./backfill.ts";
import { needsRepairs, type RepairContext } from "./context.ts";
import { reportRenewal } from "./report-renewal.ts";
import { SubscriptionPolicy } from "./sixth-delivery-stops-subscription.ts";
import { SubscriptionWatcher } from "./subscription-watcher.ts";
import { topicMover } from "./topic-mover.ts";

/** The time limit for recreating a deleted subscription while the application is shutting down. */
const lastMs = 5_000;

/**
 * A partition consumer that uses the admin API to work around the stalls of Danube 0.16 and earlier. It deletes and
 * recreates a stalled subscription, and backfills the messages that were published meanwhile.
 */
export function createRepairedConsumer(
  cluster: Cluster,
  options: PartitionOptions,
  admin: Admin,
  sharedStorage: boolean,
): PartitionConsumer {
  const { topicName: topic, subscription, listener } = options;
  const failed = (what: string, error: unknown) =>
    cluster.events.warn("ADMIN_FAILED", `${topic}: failed to ${what}: ${errorText(error)}`);
  const context: RepairContext = { cluster, options, admin, failed };
  const closing = new AbortController();
  const move = topicMover(context, closing.signal);
  const policy = new SubscriptionPolicy(context);
  const backfill = new Backfill(context);
  const watcher = new SubscriptionWatcher(context, policy, {
    consumer: () => consumer,
    prepare: () => policy.refresh(),
    isBlocked,
    ping,
    disconnect,
    recreate,
  });
  const own: PartitionOptions = {
    ...options,
    hasAdmin: true,
    get ackTimeoutMs() {
      return policy.ackTimeoutMs();
    },
    beforeSubscribe: async (owner, signal) =>
      backfill.isHolding() ? undefined : watcher.beforeSubscribe(owner, signal),
    listener: { onDelivery, onSettled: (delivery) => backfill.onSettled(delivery), onEvent },
  };
  let consumer = createPartitionConsumer(cluster, own);

  function onDelivery(delivery: Delivery): void {
    if (!backfill.isHolding()) {
      watcher.onDelivery(delivery);
    }
    backfill.onDelivery(delivery);
  }

  function onEvent(event: PartitionEvent): void {
    // A key-shared consumer legitimately receives nothing while no message matches its keys.
    const isWatched = options.type !== "key-shared" && !closing.signal.aborted;
    if (event.type === "attached" && isWatched) {
      watcher.onAttached(event.isNewConsumer);
    } else if (event.type === "blocked" && isWatched) {
      watcher.onBlocked();
    } else if (event.type === "standby") {
      void watcher.stop();
    } else if (event.type === "missed" && sharedStorage) {
      move().catch((error) => failed("move the topic to recover missed messages", error));
    }
    listener.onEvent?.(event);
  }

  async function isBlocked(signal: AbortSignal): Promise<boolean> {
    const { target } = await cluster.ownership.owner(topic, signal);
    return isSubscriptionBlocked(cluster, { target, topic, signal }, subscription);
  }

  async function ping(signal: AbortSignal): Promise<void> {
    await consumer.flush();
    await needsRepairs(context, signal);
  }

  async function disconnect(ms: number): Promise<void> {
    await consumer.flush();
    const limit = timeLimit(ms, closing.signal);
    const isKept = await consumer.suspend(limit.signal);
    limit.end();
    if (!isKept) {
      await replaceConsumer();
    }
  }

  async function recreate(ms: number): Promise<void> {
    // The consumer reconnects on time even if the admin API is slow, so that the broker refuses a late request.
    const limit = timeLimit(ms, closing.signal);
    const suspended = consumer.suspend(limit.signal);
    const outcome = await unsubscribe();
    if (outcome === "deleted") {
      watcher.onDeleted();
      await consumer.close();
    }
    const isKept = await suspended;
    limit.end();
    if (outcome === "deleted") {
      reportRenewal(context, await replaceConsumer());
    } else if (!isKept || (outcome === "unknown" && closing.signal.aborted)) {
      await replaceConsumer();
    } else if (outcome === "unknown" && watcher.hasFullView()) {
      await backfill.deliver(watcher.undelivered, async () => {}, closing.signal);
    }
  }

  async function unsubscribe(): Promise<"deleted" | "refused" | "unknown"> {
    await sleep(endedMs, closing.signal);
    try {
      return !closing.signal.aborted && (await admin.subscriptions.unsubscribe(topic, subscription))
        ? "deleted"
        : "refused";
    } catch (error) {
      if (isDanubeError(error) && error.code === "EXCLUSIVE_CONSUMER") {
        return "refused";
      }
      failed(`recreate subscription ${subscription}`, error);
      return "unknown";
    }
  }

  /**
   * Subscribes again after this process or another replica has deleted the subscription. Every replica delivers its own
   * backfill, because the witness of the one that succeeded may have started later.
   */
  async function replaceConsumer(): Promise<Backfilled> {
    const backfilled = await backfill.deliver(watcher.undelivered, resubscribe, closing.signal);
    watcher.onReplaced();
    return backfilled;
  }

  /** Runs even during shutdown, because the application would otherwise miss all messages until its next start. */
  async function resubscribe(): Promise<void> {
    await consumer.close();
    await policy.restore().catch((error) => failed(`set the failure policy of subscription ${subscription}`, error));
    const limit = closing.signal.aborted ? timeLimit(lastMs) : undefined;
    consumer = createPartitionConsumer(cluster, own);
    try {
      await consumer.open(limit?.signal ?? closing.signal).finally(limit?.end);
    } catch (error) {
      if (!limit && closing.signal.aborted) {
        return resubscribe();
      }
      listener.onEvent?.({ type: "failed", error: error as DanubeError });
    }
  }

  return {
    async open(signal) {
      const what = `set the failure policy of subscription ${subscription}`;
      // An unresponsive admin API may take longer than the caller's timeout.
      await Promise.race([policy.load(signal).catch((error) => failed(what, error)), untilAborted(signal)]);
      await consumer.open(signal);
    },
    status: () => consumer.status(),
    isFull: () => consumer.isFull(),
    blockingFor: (ms) => consumer.blockingFor(ms),
    suspicions: () => watcher.suspicions(),
    flush: () => consumer.flush(),
    suspend: (resumed) => consumer.suspend(resumed),
    leave(resumed, isBusy) {
      watcher.pauseUntil(resumed);
      return consumer.leave(resumed, isBusy);
    },
    async close() {
      closing.abort();
      await Promise.all([watcher.stop(), consumer.close()]);
      // A repair may have created a new consumer in the meantime.
      await consumer.close();
      backfill.close();
    },
  };
}
