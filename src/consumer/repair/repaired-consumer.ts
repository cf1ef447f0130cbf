import type { Admin } from "../../admin/admin.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { type DanubeError, isDanubeError } from "../../errors.ts";
import { untilAborted } from "../../lib/on-abort.ts";
import { RecentSet } from "../../lib/recent-set.ts";
import { unlessAborted } from "../../lib/single-flight.ts";
import { sleep } from "../../lib/sleep.ts";
import { now } from "../../lib/time.ts";
import { timeLimit } from "../../lib/time-limit.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import type { Delivery } from "../delivery.ts";
import { Ledger } from "../partition/ledger.ts";
import { createPartitionConsumer } from "../partition/partition-consumer.ts";
import type { PartitionConsumer, PartitionEvent, PartitionOptions, Suspicion } from "../partition/ports.ts";
import { unblock } from "./blocked-subscription.ts";
import { needsRepairs, type RepairContext } from "./context.ts";
import { probe, unsubscribe } from "./probe-subscription.ts";
import { setPolicy } from "./sixth-delivery-stops-subscription.ts";
import { topicMover } from "./topic-mover.ts";

const remembered = 10_000;
/** The messages that the probe has seen arrive in one turn of the broker's. */
const settleMs = 100;
/** A subscription that others consume is not given up more often than this, to see whether it can be deleted. */
const tryAgainMs = 60_000;
/** How long a subscription that was deleted may take to be there again when the program is about to go. */
const lastMs = 5_000;
/** What is published between a stop and the next probe is lost, and each probe costs the brokers two writes. */
const probeAgainMs = 2_000;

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
  /** The latest repair has failed, and no message has come since. */
  let isRefused = false;
  /** The subscription may have existed before its topic was loaded. */
  let mayBeResumed = false;
  let hasAttached = false;
  let isPrepared = false;
  let isProbing = false;
  let watching = new AbortController();
  let watched: Promise<unknown> = Promise.resolve();
  const onSettled = (delivery: Delivery) => backfilled.has(delivery.id) || listener.onSettled?.(delivery);
  const own: PartitionOptions = { ...options, listener: { onDelivery, onSettled, onEvent } };
  let consumer = createPartitionConsumer(cluster, own);

  function onDelivery(delivery: Delivery): void {
    lastAt = now();
    isRefused = false;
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
    if (event.type === "attached" && !closing.signal.aborted && options.type !== "key-shared") {
      watching = new AbortController();
      lastAt = now();
      const { signal } = watching;
      mayBeResumed ||= hasAttached;
      hasAttached = true;
      watched = watched.then(() => keepWatching(signal));
    }
    listener.onEvent?.(event);
  }

  /** The admin API may be down just when it is needed: with the broker whose death has stopped the subscription. */
  async function keepWatching(signal: AbortSignal): Promise<void> {
    for (let failures = 1; !signal.aborted; failures++) {
      try {
        return await watch(signal);
      } catch (error) {
        if (!signal.aborted) {
          failed(`see whether the subscription ${subscription} works`, error);
        }
        if (isDanubeError(error) && !error.retryable) {
          return;
        }
        await sleep(Math.min(failures * probeAgainMs, tryAgainMs), signal);
      }
    }
  }

  /** A subscription that was resumed after a move can stop at any time, so it is probed again whenever it falls quiet. */
  async function watch(signal: AbortSignal): Promise<void> {
    if (!isPrepared) {
      await unlessAborted(prepare(signal), signal);
    }
    if (!own.ackTimeoutMs || !(await needsRepairs(context, signal))) {
      return;
    }
    const sync = () => consumer.flush().then(() => needsRepairs(context, signal));
    const probed = { hasCome: (id: string) => come.has(id), quietMs, sync, onStalled: renew };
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
    const { state, unacknowledged } = consumer.status();
    if (pause?.aborted === false) {
      lastAt = now();
    }
    return state === "attached" && unacknowledged === 0 && now() - refusedAt >= tryAgainMs ? now() - lastAt : 0;
  }

  /** While the probe watches, it knows better than the session whether the subscription is dead. */
  function suspicions(): Suspicion[] {
    const all = consumer.suspicions();
    if (isRefused) {
      const problem = `the subscription ${subscription} receives nothing from ${topic}, though messages are published`;
      const fix = "it could not be recreated: stop all of its consumers, and start one";
      return [{ code: "SUBSCRIPTION_SUSPECT", message: `${problem}; ${fix}` }];
    }
    return isProbing ? all.filter(({ code }) => code !== "SUBSCRIPTION_SUSPECT") : all;
  }

  async function renew(missing: () => Delivery[]): Promise<void> {
    // The policy goes with the subscription. Read first: a broker may not let a closed consumer of a dead subscription back.
    const policy = await admin.subscriptions.failurePolicy(topic, subscription);
    await consumer.close();
    // If the broker does not answer, it may be gone.
    let isGone = true;
    let isRenewed = false;
    try {
      isGone = await unsubscribe(context, subscription, closing.signal);
      if (isGone) {
        own.ackTimeoutMs = await setPolicy(context, policy);
      }
      isRenewed = isGone;
    } catch (error) {
      failed(`make the subscription ${subscription} anew`, error);
    }
    isRefused = !isRenewed;
    hasAttached = false;
    mayBeResumed = isRefused;
    if (isRefused) {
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
    mayBeResumed = known !== undefined;
    own.ackTimeoutMs = !known && (await needsRepairs(context, signal)) ? await setPolicy(context) : known?.ackTimeoutMs;
    isPrepared = true;
  }

  return {
    async open(signal) {
      const what = `set the failure policy of the subscription ${subscription}`;
      // An administration that does not answer may take longer than the caller waits.
      await Promise.race([prepare(signal).catch((error) => failed(what, error)), untilAborted(signal)]);
      if (mayBeResumed && options.type !== "key-shared") {
        await unlessAborted(unblock(context, signal), signal).catch(
          (error) => signal.aborted || failed(`unblock the subscription ${subscription}`, error),
        );
      }
      await consumer.open(signal);
    },
    status: () => consumer.status(),
    isFull: () => consumer.isFull(),
    blockingFor: (ms) => consumer.blockingFor(ms),
    suspicions,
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
