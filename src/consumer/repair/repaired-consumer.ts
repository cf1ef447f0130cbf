import type { Admin } from "../../admin/admin.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { awaitAdmin } from "../../cluster/operations/optional-query.ts";
import { noLongerNeeded } from "../../lib/abort.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import { isSingleConsumer } from "../../wire/subscription-type.ts";
import type { Delivery } from "../delivery.ts";
import { FailoverReporter } from "../partition/failover-reporter.ts";
import {
  isBlocked,
  type PartitionConsumer,
  type PartitionEvent,
  type PartitionOptions,
} from "../partition/interfaces.ts";
import { createPartitionConsumer } from "../partition/partition-consumer.ts";
import type { RepairContext } from "./context.ts";
import { Repairer } from "./repairer.ts";
import { SubscriptionPolicy } from "./subscription-policy.ts";
import { TopicMover } from "./topic-mover.ts";

/**
 * A partition consumer that uses the admin API to work around the stalls of Danube 0.16 and earlier. A watcher compares
 * the subscription with a witness. If the subscription has stalled, a repairer deletes and recreates it, and backfills
 * the messages that were published meanwhile.
 */
export function createRepairedConsumer(
  cluster: Cluster,
  options: PartitionOptions,
  admin: Admin,
  { sharedStorage, createTimeoutMs }: { sharedStorage: boolean; createTimeoutMs: number },
): PartitionConsumer {
  const { topicName: topic, subscription, listener } = options;
  const reportFailure = (operation: string, error: unknown) =>
    cluster.events.warn("ADMIN_FAILED", `${topic}: failed to ${operation}: ${errorText(error)}`);
  const closing = new AbortController();
  const context: RepairContext = { cluster, options, admin, closing: closing.signal, reportFailure };
  // Only a single consumer can see a gap in the offsets.
  const mover = sharedStorage && isSingleConsumer(options.type) ? new TopicMover(context) : undefined;
  const policy = new SubscriptionPolicy(context);
  const consumerOptions: PartitionOptions = {
    ...options,
    recoversGaps: sharedStorage,
    get ackTimeoutMs() {
      return policy.ackTimeoutMs();
    },
    beforeSubscribe: async (owner, signal) => (isWatched() ? watcher.beforeSubscribe(owner, signal) : undefined),
    listener: {
      onDelivery,
      onSettled: (delivery) => backfill.onSettled(delivery),
      onNewConsumer: () => listener.onNewConsumer?.(),
      onEvent,
    },
  };
  const failovers = new FailoverReporter();
  const repairer = new Repairer(context, policy, () => createPartitionConsumer(cluster, consumerOptions, failovers));
  const { watcher, backfill } = repairer;
  let closed: Promise<void> | undefined;

  /** A key-shared consumer legitimately receives nothing while no message matches its keys. */
  function isWatched(): boolean {
    return options.type !== "key-shared" && !closing.signal.aborted;
  }

  function onDelivery(delivery: Delivery): void {
    if (!repairer.isRepairing()) {
      watcher.onDelivery(delivery);
    }
    backfill.onDelivery(delivery);
  }

  function onEvent(event: PartitionEvent): void {
    if (event.type === "attached") {
      if (isWatched()) {
        watcher.onAttached(event.isNewConsumer);
      }
      repairer.onAttached();
      mover?.onAttached();
    } else if (event.type === "blocked" && isWatched() && isBlocked(repairer.consumer)) {
      // A consumer that only resubscribes stays attached, so no "attached" event would release its deliveries.
      repairer.onBlocked();
    } else if (event.type === "standby") {
      void watcher.stop();
    } else if (event.type === "lost") {
      backfill.onTakeover();
    } else if (event.type === "missed") {
      mover?.onMissed(event);
    }
    listener.onEvent?.(event);
  }

  return {
    async open(signal) {
      const operation = `set the failure policy of subscription ${subscription}`;
      // An unresponsive admin API may take longer than the caller's timeout.
      await awaitAdmin(admin, policy.load(signal), createTimeoutMs, signal).catch((error) => {
        if (!signal.aborted) {
          reportFailure(operation, error);
        }
      });
      await repairer.consumer.open(signal);
      void mover?.watchBrokers();
    },
    status: () => repairer.consumer.status(),
    receivingSince: () => repairer.consumer.receivingSince(),
    outage: () => repairer.consumer.outage(),
    isFull: () => repairer.consumer.isFull(),
    unhandled: () => repairer.consumer.unhandled(),
    blockingDeliveries: (ms) => repairer.consumer.blockingDeliveries(ms),
    suspicions: () => watcher.suspicions(),
    ackProgress: () => repairer.consumer.ackProgress(),
    flush: () => repairer.consumer.flush(),
    suspend: (resumed) => repairer.consumer.suspend(resumed),
    pause(resumed, isBusy) {
      watcher.pauseUntil(resumed);
      return repairer.consumer.pause(resumed, isBusy);
    },
    close() {
      closing.abort(noLongerNeeded);
      closed ??= repairer.close();
      return closed;
    },
  };
}
