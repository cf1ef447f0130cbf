import type { Admin } from "../../admin/admin.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { type DanubeError, isDanubeError } from "../../errors.ts";
import { untilAborted } from "../../lib/on-abort.ts";
import { sleep } from "../../lib/sleep.ts";
import { now } from "../../lib/time.ts";
import { timeLimit } from "../../lib/time-limit.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import { type CommandQueueState, checkCommandQueue } from "../../protocol/blocked-subscription.ts";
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
    isRepairing: () => backfill.isActive(),
    commandQueue,
    ping,
    disconnect: (ms) => reconnect(ms),
    recreate,
  });
  const own: PartitionOptions = {
    ...options,
    hasAdmin: true,
    get ackTimeoutMs() {
      return policy.ackTimeoutMs();
    },
    beforeSubscribe: (owner, signal) => watcher.beforeSubscribe(owner, signal),
    listener: { onDelivery, onSettled: (delivery) => backfill.onSettled(delivery), onEvent },
  };
  let consumer = createPartitionConsumer(cluster, own);
  /** Set while this process may have deleted the subscription. It then backfills everything that its witness receives. */
  let ownDeletion: { backfilled?: Backfilled } | undefined;
  /**
   * When the subscription was last seen dead, if another replica may have deleted it since. That replica's witness may
   * have started later, so this one backfills the messages up to that time.
   */
  let seenDeadAt: number | undefined;
  let finishing: Promise<void> | undefined;

  function onDelivery(delivery: Delivery): void {
    if (!backfill.isActive()) {
      watcher.onDelivery(delivery);
    }
    backfill.onDelivery(delivery);
  }

  function onEvent(event: PartitionEvent): void {
    // A key-shared consumer legitimately receives nothing while no message matches its keys.
    const isWatched = options.type !== "key-shared" && !closing.signal.aborted;
    if (event.type === "attached") {
      if (isWatched) {
        watcher.onAttached(event.isNewConsumer);
      }
      finishing ??= finishRepair().finally(() => (finishing = undefined));
    } else if (event.type === "blocked" && isWatched) {
      backfill.hold();
      seenDeadAt = watcher.onBlocked() ? now() : seenDeadAt;
    } else if (event.type === "standby") {
      void watcher.stop();
    } else if (event.type === "missed" && sharedStorage) {
      move().catch((error) => failed("move the topic to recover missed messages", error));
    }
    listener.onEvent?.(event);
  }

  async function finishRepair(): Promise<void> {
    const deletion = ownDeletion;
    const until = seenDeadAt;
    seenDeadAt = undefined;
    if (!backfill.isActive() || (!deletion && until === undefined)) {
      return backfill.end();
    }
    if (deletion) {
      deletion.backfilled = await backfill.merge(watcher.undelivered, closing.signal);
      ownDeletion = undefined;
    } else {
      backfill.deliver(watcher.undelivered.all().filter(({ sentAt }) => sentAt <= (until as number)));
      backfill.end();
    }
    watcher.onReplaced();
  }

  async function commandQueue(): Promise<CommandQueueState> {
    const { signal } = closing;
    return cluster.ownership
      .owner(topic, signal)
      .then(({ target }) => checkCommandQueue(cluster, { target, topic, signal }, subscription))
      .catch(() => "unknown");
  }

  async function ping(signal: AbortSignal): Promise<void> {
    await consumer.flush();
    await needsRepairs(context, signal);
  }

  /** Closes the stream for `ms` milliseconds. If `deleted` aborts first, leaves the next step to the caller. */
  async function reconnect(ms: number, deleted?: AbortSignal): Promise<void> {
    const leftAt = now();
    const resume = new AbortController();
    const suspended = consumer.suspend(resume.signal);
    const limit = timeLimit(Math.max(ms, endedMs), closing.signal, deleted);
    await untilAborted(limit.signal).then(limit.end);
    const isDeleted = deleted?.aborted === true;
    // A broker never notices that a consumer leaves a blocked subscription for the second time, and then refuses to
    // delete it. A new session waits instead of reconnecting.
    const mayResume = !isDeleted && (await commandQueue()) === "responsive";
    if (!mayResume) {
      await consumer.close();
    }
    resume.abort();
    const isForgotten = !(await suspended);
    if (isForgotten) {
      seenDeadAt = leftAt;
    }
    if (!isDeleted && (isForgotten || !mayResume)) {
      await replaceConsumer();
    }
  }

  async function recreate(ms: number): Promise<void> {
    const deletion: NonNullable<typeof ownDeletion> = {};
    ownDeletion = deletion;
    const isConnected = !backfill.isActive();
    const deleted = new AbortController();
    // The consumer reconnects on time even if the admin API is slow, so that the broker refuses a late request.
    const reconnected = isConnected && reconnect(ms, deleted.signal);
    const outcome = await unsubscribe();
    if (outcome === "deleted") {
      deleted.abort();
    }
    await reconnected;
    await finishing;
    if (outcome === "deleted") {
      watcher.onDeleted();
    }
    if (!deletion.backfilled && (outcome === "deleted" || (outcome === "unknown" && closing.signal.aborted))) {
      await replaceConsumer();
    }
    if (outcome === "deleted") {
      reportRenewal(context, deletion.backfilled ?? { count: 0, isComplete: false, evicted: 0 });
    } else if (outcome === "refused" || !backfill.isActive()) {
      ownDeletion = undefined;
    }
    if (outcome === "unknown" && !backfill.isActive() && watcher.hasFullView()) {
      // The subscription is still there, but the application can get these messages anyway.
      backfill.deliver(watcher.undelivered.all());
      watcher.undelivered.clear();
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

  /** Recreates a deleted subscription even during shutdown, or it would miss all messages until the next start. */
  async function replaceConsumer(): Promise<void> {
    await Promise.all([consumer.close(), finishing]);
    const mayBeDeleted = ownDeletion !== undefined || seenDeadAt !== undefined;
    if (closing.signal.aborted && !mayBeDeleted) {
      return;
    }
    backfill.hold();
    if (mayBeDeleted) {
      await policy.restore().catch((error) => failed(`set the failure policy of subscription ${subscription}`, error));
    }
    const limit = closing.signal.aborted ? timeLimit(lastMs) : undefined;
    consumer = createPartitionConsumer(cluster, own);
    try {
      await consumer.open(limit?.signal ?? closing.signal).finally(limit?.end);
    } catch (error) {
      if (!limit && closing.signal.aborted) {
        return replaceConsumer();
      }
      listener.onEvent?.({ type: "failed", error: error as DanubeError });
    }
    await finishing;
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
    receivingSince: () => consumer.receivingSince(),
    suspend: (resumed) => consumer.suspend(resumed),
    leave(resumed, isBusy) {
      watcher.pauseUntil(resumed);
      return consumer.leave(resumed, isBusy);
    },
    async close() {
      closing.abort();
      await Promise.all([watcher.stop(), consumer.close()]);
      // A repair may have created a new consumer in the meantime.
      await Promise.all([consumer.close(), finishing]);
      backfill.close();
    },
  };
}
