import type { Admin } from "../../admin/admin.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { DanubeError } from "../../errors.ts";
import { untilAborted } from "../../lib/on-abort.ts";
import { RecentSet } from "../../lib/recent-set.ts";
import { unlessAborted } from "../../lib/single-flight.ts";
import { sleep } from "../../lib/sleep.ts";
import { timeLimit } from "../../lib/time-limit.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import { type Delivery, offsetOf } from "../delivery.ts";
import { Ledger } from "../partition/ledger.ts";
import { createPartitionConsumer } from "../partition/partition-consumer.ts";
import type { PartitionConsumer, PartitionEvent, PartitionOptions } from "../partition/ports.ts";
import { unblock } from "./blocked-subscription.ts";
import type { RepairContext } from "./context.ts";
import { unsubscribe } from "./probe-subscription.ts";
import { reportRenewal } from "./report-renewal.ts";
import { setPolicy } from "./sixth-delivery-stops-subscription.ts";
import { createSubscriptionWatcher } from "./subscription-watcher.ts";
import { topicMover } from "./topic-mover.ts";

const remembered = 10_000;
/** Idle time after which the probe is considered caught up. The broker sends the probe's backlog in a single burst. */
const settleMs = 100;
/** The time limit for recreating a deleted subscription while the application is shutting down. */
const lastMs = 5_000;

/**
 * A partition consumer that uses the admin API to work around `resumed-subscription-stops` on Danube 0.16 and earlier.
 * It deletes and recreates a stalled subscription, and backfills the messages that are published meanwhile.
 */
export function createRepairedConsumer(
  cluster: Cluster,
  options: PartitionOptions,
  admin: Admin,
  sharedStorage: boolean,
): PartitionConsumer {
  const { events } = cluster;
  const { topicName: topic, subscription, listener } = options;
  const failed = (what: string, error: unknown) =>
    events.warn("ADMIN_FAILED", `${topic}: failed to ${what}: ${errorText(error)}`);
  const context: RepairContext = { cluster, options, admin, failed };
  const closing = new AbortController();
  const move = topicMover(context, closing.signal);
  const backfilled = new RecentSet<string>(remembered);
  /** Messages recovered by the probe. No broker expects acknowledgements for them. */
  const backfill = new Ledger(options, listener);
  /** Messages from the recreated subscription, held until the backfill has been delivered. */
  let early: Delivery[] | undefined;
  /**
   * The offset that follows the latest delivery. It can decrease, because delivery restarts at the cursor after a topic
   * move.
   */
  let nextOffset: number | undefined;
  const onSettled = (delivery: Delivery) => backfilled.has(delivery.id) || listener.onSettled?.(delivery);
  const own: PartitionOptions = { ...options, listener: { onDelivery, onSettled, onEvent } };
  let consumer = createPartitionConsumer(cluster, own);
  const watcher = createSubscriptionWatcher(context, {
    consumer: () => consumer,
    consumerOptions: own,
    onStalled: renew,
  });

  function onDelivery(delivery: Delivery): void {
    watcher.onDelivery(delivery);
    nextOffset = offsetOf(delivery.message) + 1;
    if (backfilled.has(delivery.id)) {
      delivery.source.handled(delivery);
    } else if (early) {
      early.push(delivery);
    } else {
      listener.onDelivery(delivery);
    }
  }

  function onEvent(event: PartitionEvent): void {
    if (event.type === "attached" || event.type === "standby") {
      void watcher.stop();
    } else if (event.type === "missed" && sharedStorage) {
      move().catch((error) => failed("move the topic to recover missed messages", error));
    }
    // Do not watch a key-shared consumer, which legitimately receives nothing while no message matches its keys.
    if (event.type === "attached" && !closing.signal.aborted && options.type !== "key-shared") {
      watcher.start();
    }
    listener.onEvent?.(event);
  }

  async function renew(missing: () => Delivery[]): Promise<void> {
    // The failure policy is deleted with the subscription. Read the policy before closing the consumer, while an error
    // is still harmless: a broker may not let a closed consumer rejoin a stalled subscription.
    const policy = await admin.subscriptions.failurePolicy(topic, subscription);
    await consumer.close();
    // If the broker does not respond, the subscription may still have been deleted.
    let isGone = true;
    let isRenewed = false;
    try {
      isGone = await unsubscribe(context, subscription, closing.signal);
      if (isGone) {
        own.ackTimeoutMs = await setPolicy(context, policy);
      }
      isRenewed = isGone;
    } catch (error) {
      failed(`recreate subscription ${subscription}`, error);
    }
    watcher.onRepair(isRenewed);
    const stoppedAt = nextOffset;
    early = [];
    if ((await reopen(isGone)) && isGone) {
      const late = await whenProbeCaughtUp(missing);
      for (const { id, message } of late) {
        backfilled.add(id);
        backfill.receive(message, 0);
      }
      if (isRenewed) {
        const isComplete = late.some(({ message }) => offsetOf(message) === stoppedAt);
        reportRenewal(context, { late: late.length, isComplete });
      }
    }
    for (const delivery of early) {
      listener.onDelivery(delivery);
    }
    early = undefined;
  }

  /** Resolves with the missing messages once the probe catches up with the new subscription or goes idle. */
  async function whenProbeCaughtUp(missing: () => Delivery[]): Promise<Delivery[]> {
    for (let previous = missing().at(-1); ; ) {
      await sleep(settleMs, closing.signal);
      const late = missing();
      const [newest, firstNew] = [late.at(-1), early?.[0]];
      const hasReachedNew = newest && firstNew && offsetOf(newest.message) + 1 >= offsetOf(firstNew.message);
      if (newest === previous || hasReachedNew) {
        return late;
      }
      previous = newest;
    }
  }

  /**
   * Opens a new consumer and resolves with whether it opened. If `isGone` is set, the subscription was deleted and is
   * recreated even during shutdown, because the application would otherwise miss all messages until its next start.
   */
  async function reopen(isGone: boolean): Promise<boolean> {
    if (closing.signal.aborted && !isGone) {
      return false;
    }
    const limit = closing.signal.aborted ? timeLimit(lastMs) : undefined;
    consumer = createPartitionConsumer(cluster, own);
    try {
      await consumer.open(limit?.signal ?? closing.signal).finally(limit?.end);
      return true;
    } catch (error) {
      if (!limit && closing.signal.aborted) {
        return consumer.close().then(() => reopen(isGone));
      }
      listener.onEvent?.({ type: "failed", error: error as DanubeError });
      return false;
    }
  }

  return {
    async open(signal) {
      const what = `set the failure policy of subscription ${subscription}`;
      // An unresponsive admin API may take longer than the caller's timeout.
      const preparing = watcher.prepare(signal).catch((error) => failed(what, error));
      const hasExisted = await Promise.race([preparing, untilAborted(signal)]);
      if (hasExisted === true && options.type !== "key-shared") {
        await unlessAborted(unblock(context, signal), signal).catch(
          (error) => signal.aborted || failed(`unblock subscription ${subscription}`, error),
        );
      }
      await consumer.open(signal);
    },
    status: () => consumer.status(),
    isFull: () => consumer.isFull(),
    blockingFor: (ms) => consumer.blockingFor(ms),
    suspicions: watcher.suspicions,
    flush: () => consumer.flush(),
    leave(resumed, isBusy) {
      watcher.pauseUntil(resumed);
      return consumer.leave(resumed, isBusy);
    },
    async close() {
      closing.abort();
      await Promise.all([watcher.stop(), consumer.close()]);
      // A repair may have created a new consumer in the meantime.
      await consumer.close();
      if (backfill.unhandled() > 0) {
        const words = `subscription ${subscription} on ${topic} was closed with ${backfill.unhandled()} unhandled message(s)`;
        events.warn("MESSAGES_MISSED", `${words}; they were published during a repair and will not be redelivered`);
      }
    },
  };
}
