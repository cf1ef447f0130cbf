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
  /** For how long it could have got a message, and has not. */
  quietMs(): number;
  /** Resolves when the broker has everything that the consumer has sent. Rejects if the broker is unreachable. */
  sync(): Promise<unknown>;
  /** It gets nothing. The probe stays until this resolves. `missing`: the messages that only the probe has got. */
  onStalled(missing: () => Delivery[]): Promise<void>;
}

/** How long the messages of one subscription may come later than those of another one. */
const lateMs = 2_000;
const confirmMs = 1_000;
const lookMs = 250;
/** After so many messages that came on both, the subscription works. */
const enough = 50;
/** A consumer that is slow gets its messages long after the probe. */
const maxKept = 10_000;
const maxKeptBytes = 16 * 1024 * 1024;
/** In a shared subscription one or two messages may have gone to other consumers. */
const fewestOfShared = 3;
/** Brokers take a moment to see that a consumer has gone. */
const deleteTries = 20;
const deleteWaitMs = 100;

/** Reads the topic by a second subscription, until that has shown whether the first one works. */
export async function probe(context: RepairContext, probed: Probed, signal: AbortSignal): Promise<void> {
  const { cluster, options, admin, failed } = context;
  const { topic, partition, topicName, lock, clientClosing } = options;
  const prefix = `${options.subscription}-witness-`;
  const name = `${prefix}${crypto.randomUUID()}`;
  let unseen: Delivery[] = [];
  let seen = 0;
  /** Messages that did not fit into memory while the probed subscription was quiet. */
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

  /** A repair deletes the backlog, and a connection that was frozen looks like a stall too. */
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

  // Of processes that ended without a word. Brokers refuse to delete those of others.
  const left = (await admin.subscriptions.list(topicName)).filter((one) => one.startsWith(prefix));
  await Promise.allSettled(left.map((one) => admin.subscriptions.unsubscribe(topicName, one)));
  // The program has not asked for this subscription, and hears nothing of it.
  const unheard: Cluster = { ...cluster, events: { ...cluster.events, emit() {}, warn() {} } };
  const own = { subscription: name, name, type: "exclusive", isNameUnique: true, listener: { onDelivery } } as const;
  const consumer = createPartitionConsumer(unheard, { topic, partition, topicName, lock, clientClosing, ...own });
  try {
    await consumer.open(signal);
    while (!signal.aborted && seen < enough) {
      if (seemsStalled() && (await isConfirmed())) {
        await probed.onStalled(missing);
        if (discarded > 0) {
          const problem = `${topicName}: the subscription ${options.subscription} has missed ${discarded} messages`;
          cluster.events.warn("MESSAGES_MISSED", `${problem}; its repair keeps ${maxKept} messages or 16 MiB at most`);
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

/** Deletes a subscription whose consumer was closed. Gives whether it is gone: not while others consume it. */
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
