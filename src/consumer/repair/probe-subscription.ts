import type { Cluster } from "../../cluster/cluster.ts";
import { isDanubeError } from "../../errors.ts";
import { unlessAborted } from "../../lib/single-flight.ts";
import { sleep } from "../../lib/sleep.ts";
import { now } from "../../lib/time.ts";
import { getsAll } from "../../protocol/subscription-type.ts";
import { compact } from "../../wire/delivered-message.ts";
import type { Delivery } from "../delivery.ts";
import { createPartitionConsumer } from "../partition/partition-consumer.ts";
import type { RepairContext } from "./context.ts";

/** The subscription that a probe is compared with. */
export interface Probed {
  hasCome(id: string): boolean;
  /** How long the subscription has been idle while it was ready to receive a message. */
  quietMs(): number;
  /** Resolves when the broker has received all of the consumer's calls. Rejects if the broker is unreachable. */
  sync(): Promise<unknown>;
  /**
   * Called when the subscription has stalled. The probe runs until the returned promise resolves. `missing` returns the
   * messages that only the probe has received.
   */
  onStalled(missing: () => Delivery[]): Promise<void>;
}

/** The maximum expected delay between deliveries of one message to two subscriptions. */
const lateMs = 2_000;
const confirmMs = 1_000;
const lookMs = 250;
/**
 * Number of messages that both the subscription and the probe must receive for the subscription to count as healthy.
 */
const enough = 50;
/** Maximum number of messages that the probe buffers. A slow consumer receives them long after the probe does. */
const maxKept = 10_000;
const maxKeptBytes = 16 * 1024 * 1024;
/**
 * Number of missing messages needed to detect a stall in a shared subscription, where other consumers may receive one
 * or two messages.
 */
const fewestOfShared = 3;
/** Maximum number of deletion attempts. Brokers take a moment to notice that a consumer has disconnected. */
const deleteTries = 20;
const deleteWaitMs = 100;

/** Reads the topic through a second subscription until it is clear whether the probed subscription is working. */
export async function probe(context: RepairContext, probed: Probed, signal: AbortSignal): Promise<void> {
  const { cluster, options, admin, failed } = context;
  const { topic, partition, topicName, lock, clientClosing } = options;
  const prefix = `${options.subscription}-witness-`;
  const name = `${prefix}${crypto.randomUUID()}`;
  let unseen: Delivery[] = [];
  let seen = 0;
  /** Number of messages that arrived while the probed subscription was idle and were later evicted from the buffer. */
  let discarded = 0;

  function missing(): Delivery[] {
    const left = unseen.filter(({ id }) => !probed.hasCome(id));
    seen += unseen.length - left.length;
    let bytes = 0;
    const tooOld = left.findLastIndex(({ message }) => {
      bytes += message.payload.length;
      return bytes > maxKeptBytes;
    });
    unseen = left.slice(tooOld + 1).slice(-maxKept);
    const quietSince = now() - probed.quietMs();
    discarded += left.slice(0, left.length - unseen.length).filter(({ sentAt }) => sentAt >= quietSince).length;
    return unseen;
  }

  function seemsStalled(): boolean {
    const quietSince = now() - probed.quietMs();
    const alone = missing().filter(({ sentAt }) => sentAt >= quietSince);
    const isEnough = getsAll(options.type) || alone.length >= fewestOfShared;
    return alone[0] !== undefined && now() - alone[0].sentAt >= lateMs && isEnough;
  }

  /** Rechecks a suspected stall, because a repair deletes the backlog and a frozen connection looks like a stall. */
  async function isConfirmed(): Promise<boolean> {
    const isSynced = await unlessAborted(probed.sync(), signal).then(
      () => true,
      () => false,
    );
    await sleep(confirmMs, signal);
    return isSynced && !signal.aborted && seemsStalled();
  }

  function onDelivery(delivery: Delivery): void {
    delivery.source.handled(delivery);
    compact(delivery.message);
    unseen.push(delivery);
  }

  // Remove probe subscriptions left by processes that crashed. Brokers refuse to delete subscriptions that are still in
  // use.
  const left = (await admin.subscriptions.list(topicName)).filter((one) => one.startsWith(prefix));
  await Promise.allSettled(left.map((one) => admin.subscriptions.unsubscribe(topicName, one)));
  // The probe is internal, so its events are not reported to the application.
  const unheard: Cluster = { ...cluster, events: { ...cluster.events, emit() {}, warn() {} } };
  const own = { subscription: name, name, type: "exclusive", isNameUnique: true, listener: { onDelivery } } as const;
  const consumer = createPartitionConsumer(unheard, { topic, partition, topicName, lock, clientClosing, ...own });
  try {
    await consumer.open(signal);
    while (!signal.aborted && seen < enough) {
      if (seemsStalled() && (await isConfirmed())) {
        await probed.onStalled(missing);
        if (discarded > 0) {
          const problem = `subscription ${options.subscription} on ${topicName} missed ${discarded} message(s)`;
          cluster.events.warn("MESSAGES_MISSED", `${problem}: a repair recovers at most ${maxKept} messages or 16 MiB`);
        }
        return;
      }
      await sleep(lookMs, signal);
    }
  } finally {
    await consumer.close();
    await unsubscribe(context, name).catch((error) => failed(`delete the subscription ${name}`, error));
  }
}

/** Deletes a subscription whose consumer was closed. Returns `false` if other consumers still use it. */
export async function unsubscribe(context: RepairContext, name: string, signal?: AbortSignal): Promise<boolean> {
  for (let i = 0; i < deleteTries && !signal?.aborted; i++) {
    try {
      await context.admin.subscriptions.unsubscribe(context.options.topicName, name);
      return true;
    } catch (error) {
      if (!isDanubeError(error) || error.code !== "EXCLUSIVE_CONSUMER") {
        throw error;
      }
      await sleep(deleteWaitMs, signal);
    }
  }
  return false;
}
