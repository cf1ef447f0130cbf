import { ConsumerRequest_SubscriptionType as SubscriptionType } from "../../../gen/danube/danube_api_pb.ts";
import { toBase64 } from "../../lib/bytes.ts";
import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import type { BrokerFault } from "../types.ts";
import { assignment } from "./assignment.ts";
import type { Consumer } from "./consumer.ts";
import { createLogReader } from "./log-reader.ts";
import type { Redelivery } from "./redelivery.ts";
import type { Skipped } from "./skipped-messages.ts";
import { type Stored, withCheckpoint } from "./stored-message.ts";
import type { Dispatch, Subscription } from "./subscription.ts";
import { createOpenMessages, type OpenMessage } from "./unacked-messages.ts";
import { createWorkQueue } from "./work-queue.ts";

// The emulated bugs are documented on the BrokerFault type in ../types.ts.

/** Number of messages that real brokers buffer for a consumer's stream. */
const maxUnread = 4;

/**
 * Maximum number of queued work items per subscription. Real brokers process a subscription's work sequentially,
 * including SendMessage and Ack calls. These calls block when the queue is full, which happens if a consumer stops
 * reading.
 */
const maxWaiting = 32;
const maxWaitingKeyShared = 128;

/** Minimum interval at which real brokers persist an advancing cursor. */
const storeEveryMs = 10_000;

export interface ReliableOptions extends Dispatch {
  readonly name: string;
  readonly type: SubscriptionType;
  /** The topic's messages, by offset. */
  readonly log: readonly Stored[];
  /** Offset of the first message to deliver. */
  readonly start: bigint;
  /** Whether the subscription existed before the topic was loaded. */
  readonly isResumed: boolean;
  /** Base64 checkpoints of unacknowledged messages, by offset. */
  readonly checkpoints: Map<bigint, string>;
  /** The messages to skip instead of delivering. */
  readonly skipped: Skipped | undefined;
  storeCursor(cursor: bigint): void;
  /** Called with the range of offsets that a bug skips. */
  onLoss(bug: BrokerFault, from: number, to: number): void;
}

/** Creates a subscription that delivers each message of a reliable topic until it is acknowledged. */
export function reliableSubscription(options: ReliableOptions): Subscription {
  const { name, type, log, start, isResumed, maxUnacked, redelivery, faults } = options;
  const { checkpoints, skipped, timers, storeCursor, onLoss } = options;
  const keyShared = type === SubscriptionType.KeyShared;
  // If several consumers can receive messages, only the messages of the consumer that connects or disconnects are
  // redelivered.
  const several =
    keyShared ||
    type === SubscriptionType.Shared ||
    (type === SubscriptionType.Failover && !faults.has("standby-never-takes-over"));
  const losesOpen = keyShared && faults.has("key-shared-loses-messages");
  const waitsForTimeout = keyShared && faults.has("key-shared-redelivers-late");
  const unreadBlocksTopic = faults.has("unread-stream-blocks-topic");
  const unreadBlocks = unreadBlocksTopic || faults.has("unread-stream-blocks-subscription");
  const consumers: Consumer[] = [];
  const open = createOpenMessages(
    redelivery,
    redelivery.isSettled || redelivery.stops || faults.has("sixth-delivery-stops-subscription")
      ? redelivery.maxDeliveries
      : Number.POSITIVE_INFINITY,
  );
  const acknowledged = new Set<bigint>();
  const assign = assignment(type, redelivery.keepKeysMs, faults);
  const mayWait = faults.has("redelivery-waits-for-publish") || faults.has("new-subscription-waits-for-publish");
  const work = createWorkQueue(
    unreadBlocks || mayWait ? (keyShared ? maxWaitingKeyShared : maxWaiting) : Number.POSITIVE_INFINITY,
  );
  const lag = faults.has("lag-stops-subscription") ? "stops" : faults.has("lag-is-lost") ? "lost" : "kept";
  const reader = createLogReader(log, start, { lag, isResumed, onSkip: (from, to) => onLoss("lag-is-lost", from, to) });
  const mayStop = isResumed && faults.has("resumed-subscription-stops");
  let publishing = 0;
  let isWoken = false;
  let hasStopped = false;
  let cursor = start;
  let storedAt = now();
  let hasRead = false;
  /** The bug that keeps the current work item from completing. */
  let blockedBy: BrokerFault | undefined;
  let onPublish = () => {};
  let stopTimer: (() => void) | undefined;

  function done(offset: bigint): void {
    open.remove(offset);
    checkpoints.delete(offset);
    acknowledged.add(offset);
    const before = cursor;
    while (acknowledged.delete(cursor)) {
      cursor++;
    }
    if (cursor > before && now() - storedAt >= storeEveryMs) {
      storedAt = now();
      storeCursor(cursor);
    }
  }

  async function dispatch(): Promise<void> {
    if (open.hasDead() && redelivery.isSettled) {
      settle(redelivery.isSettled);
    }
    await sendDue();
    blockedBy = waitsForPublish();
    if (blockedBy) {
      do {
        await new Promise<void>((resolve) => (onPublish = resolve));
      } while (log.length <= start);
      blockedBy = undefined;
      return check();
    }
    checkLater();
  }

  /**
   * Returns the bug that stalls dispatch until the next publish, if any. Real brokers can wrongly conclude that the
   * subscription is behind, and wait for a message that is not in the log yet.
   */
  function waitsForPublish(): BrokerFault | undefined {
    if (hasRead) {
      const bug = "redelivery-waits-for-publish";
      return faults.has(bug) && !keyShared && isTakenForBehind() ? bug : undefined;
    }
    if (log.length === 0 || !consumers.some((consumer) => consumer.isActive())) {
      return undefined;
    }
    if (start > log.length) {
      return "cursor-is-stored-late";
    }
    const bug = "new-subscription-waits-for-publish";
    return faults.has(bug) && reader.isAtEnd() ? bug : undefined;
  }

  async function sendDue(): Promise<void> {
    for (const message of open.due()) {
      if (!(await send(message)) && !several) {
        // A consumer that connects now must not receive later messages first.
        return;
      }
    }
    // A dead message stalls the subscription, or only its key if the subscription is KeyShared.
    while (open.count() < maxUnacked && (keyShared || !open.hasDead())) {
      const stored = consumers.some((consumer) => consumer.isActive()) ? reader.next() : undefined;
      hasRead ||= stored !== undefined;
      if (!stored || (!(await send(open.add(stored))) && !several)) {
        return;
      }
    }
  }

  /** Drops or dead-letters the messages that have exhausted their deliveries. */
  function settle(isSettled: NonNullable<Redelivery["isSettled"]>): void {
    for (const message of open.all()) {
      if (message.state === "dead" && isSettled(reported(message.stored), message.deliveries, message.reason)) {
        done(message.stored.offset);
      }
    }
  }

  function reported(stored: Stored): Stored {
    const checkpoint = checkpoints.get(stored.offset);
    return checkpoint === undefined ? stored : withCheckpoint(stored, checkpoint);
  }

  /**
   * Checks whether a real broker would wrongly conclude that the subscription is lagging. A real broker measures lag
   * from the newest unacknowledged message, and then waits for a message that does not exist.
   */
  function isTakenForBehind(): boolean {
    const hasCapacity = open.count() > 0 && open.count() < maxUnacked && !open.hasDead();
    return hasCapacity && reader.isAtEnd() && !open.get(BigInt(log.length - 1));
  }

  /** Tries to deliver a message. Returns whether it was handled: sent, skipped, or filtered out by every consumer. */
  async function send(message: OpenMessage): Promise<boolean> {
    const isLost = losesOpen && (message.consumer?.awayMs() ?? 0) >= redelivery.keepKeysMs;
    if (isLost) {
      onLoss("key-shared-loses-messages", Number(message.stored.offset), Number(message.stored.offset) + 1);
    }
    if (isLost || (message.deliveries === 0 && skipped?.includes(message.stored))) {
      done(message.stored.offset);
      return true;
    }
    if (hasStopped || (keyShared && (isBehindItsKey(message) || awaitsItsConsumer(message)))) {
      return false;
    }
    const consumer = assign(message.key, consumers);
    if (consumer === "unmatched") {
      done(message.stored.offset);
      return true;
    }
    while (consumer?.isActive()) {
      const isThere = !unreadBlocks && message.deliveries > 0 && consumer.hasUnread(message.stored.offset);
      if (isThere || consumer.offer(reported(message.stored), unreadBlocks ? maxUnread : Number.POSITIVE_INFINITY)) {
        open.sent(message, consumer);
        return true;
      }
      blockedBy = unreadBlocksTopic ? "unread-stream-blocks-topic" : "unread-stream-blocks-subscription";
      await consumer.changed();
      blockedBy = undefined;
    }
    return false;
  }

  /**
   * Checks whether an earlier message with the same key is unacknowledged. Only one message per key may be in flight.
   */
  function isBehindItsKey({ stored, key }: OpenMessage): boolean {
    for (const other of open.all()) {
      if (other.key === key) {
        return other.stored !== stored;
      }
    }
    return false;
  }

  /** A disconnected KeyShared consumer keeps its messages until it is evicted, even if their keys have been reassigned. */
  function awaitsItsConsumer({ consumer }: OpenMessage): boolean {
    return consumer !== undefined && !consumer.isActive() && consumer.awayMs() < redelivery.keepKeysMs;
  }

  function checkLater(): void {
    if (open.count() > 0) {
      stopTimer ??= timers.after(redelivery.checkMs, () => {
        stopTimer = undefined;
        if (work.isIdle()) {
          void work.add(check);
        } else {
          checkLater();
        }
      });
    }
  }

  function check(): Promise<void> {
    for (const message of open.all()) {
      if (message.state === "sent" && message.dueAt <= now()) {
        open.failed(message, 0, "ack timeout");
      }
    }
    if (waitsForTimeout) {
      for (const evicted of consumers.filter((consumer) => consumer.awayMs() >= redelivery.keepKeysMs)) {
        release(evicted);
      }
    }
    return dispatch();
  }

  /** Schedules a dispatch without waiting for it. Repeated calls are coalesced. */
  function wake(): void {
    if (!isWoken) {
      isWoken = true;
      void work.add(() => {
        isWoken = false;
        return dispatch();
      });
    }
  }

  function release(consumer: Consumer): void {
    consumer.keep(0);
    open.release(several ? consumer : undefined);
  }

  const redeliver = (consumer: Consumer) =>
    work.add(() => {
      if (!waitsForTimeout) {
        release(consumer);
      }
      return dispatch();
    });

  function stalledBy(): BrokerFault | undefined {
    if (start > log.length) {
      return "cursor-is-stored-late";
    }
    if (hasStopped) {
      return "resumed-subscription-stops";
    }
    if (open.hasDead() && !redelivery.isSettled) {
      return "sixth-delivery-stops-subscription";
    }
    return reader.hasStopped() ? "lag-stops-subscription" : blockedBy;
  }

  return {
    name,
    type,
    consumers,
    async publish() {
      onPublish();
      hasStopped ||= mayStop && publishing > 0;
      publishing++;
      await (unreadBlocksTopic ? work.add(dispatch) : wake());
      if (mayStop) {
        // Keep this publish pending briefly, so that it overlaps with any messages that the application sends
        // concurrently.
        await sleep(1);
      }
      publishing--;
    },
    redeliver,
    attached: (consumer) => {
      if (faults.has("replay-goes-to-first-stream")) {
        void work.add(dispatch);
      } else if (several && !waitsForTimeout) {
        // Release now, because a dispatch that is in progress may already deliver to the new stream.
        release(consumer);
        void work.add(dispatch);
      } else {
        void redeliver(consumer);
      }
    },
    ack: (offset) =>
      work.add(() => {
        // After a timeout or a nack, acks are ignored until the message is redelivered. A KeyShared subscription still
        // accepts an ack after the stream has ended, until another consumer receives the message.
        const message = open.get(offset);
        if (message?.state === "sent" || (keyShared && message?.state === "unsent" && message.consumer)) {
          done(offset);
        }
        return dispatch();
      }),
    nack: (offset, delayMs, reason) =>
      work.add(() => {
        const message = open.get(offset);
        if (message) {
          open.failed(message, delayMs, reason);
        }
        return dispatch();
      }),
    extend: (offset, extensionMs) => work.ask(() => open.extend(offset, extensionMs)),
    report: (offset, checkpoint) =>
      work.ask(() => {
        const isOpen = open.get(offset) !== undefined;
        if (isOpen) {
          checkpoints.set(offset, toBase64(checkpoint));
        }
        return isOpen;
      }),
    skip: () =>
      work.ask(() => {
        const gone = [...open.all()].filter(({ stored }) => skipped?.includes(stored));
        for (const { stored } of gone) {
          done(stored.offset);
        }
        void work.add(dispatch);
        return gone.length;
      }),
    isFull: work.isFull,
    join: () => work.add(() => {}),
    stalledBy,
    cursor: () => cursor,
    missing: () => log.slice(Number(cursor)).filter(({ offset }) => !acknowledged.has(offset)),
    close() {
      work.end();
      stopTimer?.();
      for (const consumer of consumers) {
        consumer.remove(!faults.has("moved-stream-stays-open"));
      }
    },
  };
}
