import type { Admin } from "../../admin/admin.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { DanubeError } from "../../errors.ts";
import { untilAborted } from "../../lib/on-abort.ts";
import { RecentSet } from "../../lib/recent-set.ts";
import { sleep } from "../../lib/sleep.ts";
import { now } from "../../lib/time.ts";
import { timeLimit } from "../../lib/time-limit.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import type { Delivery } from "../delivery.ts";
import { Ledger } from "../partition/ledger.ts";
import { createPartitionConsumer } from "../partition/partition-consumer.ts";
import type { PartitionConsumer, PartitionEvent, PartitionOptions } from "../partition/ports.ts";
import { needsRepairs, type RepairContext } from "./context.ts";
import { topicMover } from "./lag-is-lost.ts";
import { probe, unsubscribe } from "./probe-subscription.ts";
import { setPolicy } from "./sixth-delivery-stops-subscription.ts";

const remembered = 10_000;
/** The messages that the probe has seen arrive in one turn of the broker's. */
const settleMs = 100;
/** A subscription that others consume is not given up more often than this, to see whether it can be deleted. */
const tryAgainMs = 60_000;
/** How long a subscription that was deleted may take to be there again when the program is about to go. */
const lastMs = 5_000;

/**
 * A partition's consumer with the means of an administrator, for Danube up to 0.16. Against `resumed-subscription-stops`, it deletes a subscription
 * that gets nothing more and makes it anew, without losing the messages that are published meanwhile.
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
    events.warn("ADMIN_FAILED", `${topic}: could not ${what}: ${errorText(error)}`);
  const context: RepairContext = { cluster, options, admin, failed };
  const closing = new AbortController();
  const move = topicMover(context, closing.signal);
  const come = new RecentSet<string>(remembered);
  const backfilled = new RecentSet<string>(remembered);
  /** Messages that the program gets from the probe. No broker waits for their acknowledgement. */
  const backfill = new Ledger(options, listener);
  /** Messages of the new subscription, which wait for the backfill. */
  let early: Delivery[] | undefined;
  let lastAt = now();
  let refusedAt = Number.NEGATIVE_INFINITY;
  /** A consumer that has given its messages back gets none, which is no reason for a repair. */
  let pause: AbortSignal | undefined;
  let watching = new AbortController();
  let watched: Promise<unknown> = Promise.resolve();
  const onSettled = (delivery: Delivery) => backfilled.has(delivery.id) || listener.onSettled?.(delivery);
  const own: PartitionOptions = { ...options, listener: { onDelivery, onSettled, onEvent } };
  let consumer = createPartitionConsumer(cluster, own);

  function onDelivery(delivery: Delivery): void {
    lastAt = now();
    come.add(delivery.id);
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
      watching.abort();
    } else if (event.type === "missed" && sharedStorage) {
      move().catch((error) => failed("move it, so that missed messages come", error));
    }
    // A key-shared consumer gets nothing for as long as no message has its keys.
    if (event.type === "attached" && own.ackTimeoutMs && !closing.signal.aborted && options.type !== "key-shared") {
      watching = new AbortController();
      lastAt = now();
      const { signal } = watching;
      const probed = { hasCome: (id: string) => come.has(id), quietMs, onStalled: renew };
      watched = watched
        .then(async () => !signal.aborted && (await needsRepairs(context, signal)) && probe(context, probed, signal))
        .catch((error) => signal.aborted || failed(`see whether the subscription ${subscription} works`, error));
    }
    listener.onEvent?.(event);
  }

  function quietMs(): number {
    const { state, unacknowledged } = consumer.status();
    if (pause?.aborted === false) {
      lastAt = now();
    }
    return state === "attached" && unacknowledged === 0 && now() - refusedAt >= tryAgainMs ? now() - lastAt : 0;
  }

  async function renew(missing: () => Delivery[]): Promise<void> {
    await consumer.close();
    let isGone = false;
    let isRenewed = false;
    try {
      // The policy goes with the subscription.
      const policy = await admin.subscriptions.failurePolicy(topic, subscription);
      // If the broker does not answer, it may be gone.
      isGone = true;
      isGone = await unsubscribe(context, subscription, closing.signal);
      if (isGone) {
        own.ackTimeoutMs = await setPolicy(context, policy);
      }
      isRenewed = isGone;
    } catch (error) {
      failed(`make the subscription ${subscription} anew`, error);
    }
    if (!isRenewed) {
      refusedAt = now();
    }
    early = [];
    if ((await reopen(isGone)) && isGone) {
      await sleep(settleMs, closing.signal);
      const late = missing();
      for (const { id, message } of late) {
        backfilled.add(id);
        backfill.receive(message, 0);
      }
      if (isRenewed) {
        events.emit({ type: "subscription-repaired", topic, subscription, how: "renewed", late: late.length });
      }
    }
    for (const delivery of early) {
      listener.onDelivery(delivery);
    }
    early = undefined;
  }

  /** Gives whether there is a stream again. `isGone`: also for a program that is about to go, which would miss all messages until it runs again. */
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

  async function prepare(signal: AbortSignal): Promise<void> {
    const known = await admin.subscriptions.failurePolicy(topic, subscription);
    own.ackTimeoutMs = !known && (await needsRepairs(context, signal)) ? await setPolicy(context) : known?.ackTimeoutMs;
  }

  return {
    async open(signal) {
      const what = `set the failure policy of the subscription ${subscription}`;
      // An administration that does not answer may take longer than the caller waits.
      await Promise.race([prepare(signal).catch((error) => failed(what, error)), untilAborted(signal)]);
      await consumer.open(signal);
    },
    status: () => consumer.status(),
    isFull: () => consumer.isFull(),
    flush: () => consumer.flush(),
    leave(resumed, isBusy) {
      pause = resumed;
      return consumer.leave(resumed, isBusy);
    },
    async close() {
      closing.abort();
      watching.abort();
      await Promise.all([consumer.close(), watched]);
      // A repair may have made another one.
      await consumer.close();
      if (backfill.unhandled() > 0) {
        const words = `${topic}: the subscription ${subscription} was closed before ${backfill.unhandled()} messages were handled`;
        events.warn("MESSAGES_MISSED", `${words}; they were published while it was repaired, and do not come again`);
      }
    },
  };
}
