import { ConsumerRequest_SubscriptionType as SubscriptionType } from "../../../gen/danube/danube_api_pb.ts";
import { toBase64 } from "../../lib/base64.ts";
import { sleep } from "../../lib/sleep.ts";
import { now } from "../../lib/time.ts";
import { assignment } from "./assignment.ts";
import type { Consumer } from "./consumer.ts";
import { createLogReader } from "./log-reader.ts";
import { createOpenMessages, type OpenMessage } from "./open-messages.ts";
import type { Redelivery } from "./redelivery.ts";
import type { Skipped } from "./skipped.ts";
import { type Stored, withCheckpoint } from "./stored.ts";
import type { Dispatch, Subscription } from "./subscription.ts";
import { createWorkQueue } from "./work-queue.ts";

// What the faults come to: see their names in ../types.ts.

/** Brokers have so many messages wait for a consumer's stream. */
const maxUnread = 4;

/**
 * Brokers do a subscription's work in turn, also that which a SendMessage or an Ack brings. When a consumer does not read
 * and so much waits, those calls wait, too.
 */
const maxWaiting = 32;
const maxWaitingKeyShared = 128;

/** Brokers store a cursor when it advances this long after the last time. */
const storeEveryMs = 10_000;

export interface ReliableOptions extends Dispatch {
  readonly name: string;
  readonly type: SubscriptionType;
  /** The topic's messages, by offset. */
  readonly log: readonly Stored[];
  /** The offset to begin with. */
  readonly start: bigint;
  /** Whether it was there before the topic was loaded. */
  readonly isResumed: boolean;
  /** What consumers have reported of open messages, in base64, by offset. */
  readonly checkpoints: Map<bigint, string>;
  /** What no consumer gets. */
  readonly skipped: Skipped | undefined;
  storeCursor(cursor: bigint): void;
}

/** Delivers each message of a reliable topic until it is acknowledged. */
export function reliableSubscription(options: ReliableOptions): Subscription {
  const { name, type, log, start, isResumed, maxUnacked, redelivery, faults } = options;
  const { checkpoints, skipped, timers, storeCursor } = options;
  const keyShared = type === SubscriptionType.KeyShared;
  // Consumers that come or go: only what they have themselves is delivered again.
  const several =
    keyShared ||
    type === SubscriptionType.Shared ||
    (type === SubscriptionType.Failover && !faults.has("standby-never-takes-over"));
  const losesOpen = keyShared && faults.has("key-shared-loses-messages");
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
  const reader = createLogReader(log, start, { lag, isResumed });
  const mayStop = isResumed && faults.has("resumed-subscription-stops");
  let publishing = 0;
  let isWoken = false;
  let hasStopped = false;
  let cursor = start;
  let storedAt = now();
  let hasRead = false;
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
    if (waitsForPublish()) {
      do {
        await new Promise<void>((resolve) => (onPublish = resolve));
      } while (log.length <= start);
      return check();
    }
    checkLater();
  }

  /** Real brokers believe that the subscription is behind, and wait for a message that the log does not have yet. */
  function waitsForPublish(): boolean {
    if (hasRead) {
      return faults.has("redelivery-waits-for-publish") && !keyShared && isTakenForBehind();
    }
    const isBeyondLog = start > log.length;
    const hasConsumer = consumers.some((consumer) => consumer.isActive());
    const startsAtEnd = faults.has("new-subscription-waits-for-publish") && reader.isAtEnd();
    return log.length > 0 && hasConsumer && (isBeyondLog || startsAtEnd);
  }

  async function sendDue(): Promise<void> {
    for (const message of open.due()) {
      if (!(await send(message)) && !several) {
        // A consumer that comes now must not get those behind it first.
        return;
      }
    }
    // A message that is dead stops the subscription; a KeyShared one only for its key.
    while (open.count() < maxUnacked && (keyShared || !open.hasDead())) {
      const stored = consumers.some((consumer) => consumer.isActive()) ? reader.next() : undefined;
      hasRead ||= stored !== undefined;
      if (!stored || (!(await send(open.add(stored))) && !several)) {
        return;
      }
    }
  }

  /** Goes on without messages that were delivered too often. */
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

  /** Real brokers go by the newest open message, and then wait for one that is not there. */
  function isTakenForBehind(): boolean {
    const hasCapacity = open.count() > 0 && open.count() < maxUnacked && !open.hasDead();
    return hasCapacity && reader.isAtEnd() && !open.get(BigInt(log.length - 1));
  }

  /** Gives whether it is done with: sent, skipped, or wanted by no consumer. */
  async function send(message: OpenMessage): Promise<boolean> {
    const isLost = losesOpen && (message.consumer?.awayMs() ?? 0) >= redelivery.keepKeysMs;
    if (isLost || (message.deliveries === 0 && skipped?.includes(message.stored))) {
      done(message.stored.offset);
      return true;
    }
    if (hasStopped || (keyShared && isBehindItsKey(message))) {
      return false;
    }
    const consumer = assign(message.key, consumers);
    if (consumer === "nobody") {
      done(message.stored.offset);
      return true;
    }
    while (consumer?.isActive()) {
      const isThere = !unreadBlocks && message.deliveries > 0 && consumer.hasUnread(message.stored.offset);
      if (isThere || consumer.offer(reported(message.stored), unreadBlocks ? maxUnread : Number.POSITIVE_INFINITY)) {
        open.sent(message, consumer);
        return true;
      }
      await consumer.changed();
    }
    return false;
  }

  /** Of each key one message is open at a time. */
  function isBehindItsKey({ stored, key }: OpenMessage): boolean {
    for (const other of open.all()) {
      if (other.key === key) {
        return other.stored !== stored;
      }
    }
    return false;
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
    return dispatch();
  }

  /** Has the work go on without waiting for it: however often that is asked for, it is one thing to do. */
  function wake(): void {
    if (!isWoken) {
      isWoken = true;
      void work.add(() => {
        isWoken = false;
        return dispatch();
      });
    }
  }

  const redeliver = (consumer: Consumer) =>
    work.add(() => {
      consumer.keep(0);
      open.release(several ? consumer : undefined);
      return dispatch();
    });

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
        // Messages that a program sends at the same time arrive one right after the other.
        await sleep(1);
      }
      publishing--;
    },
    redeliver,
    attached: (consumer) => {
      if (faults.has("replay-goes-to-first-stream")) {
        void work.add(dispatch);
      } else {
        void redeliver(consumer);
      }
    },
    ack: (offset) =>
      work.add(() => {
        // After a time-out or a refusal it is too late, until the message is delivered again. The end of the stream means nothing to a KeyShared
        // subscription, until another consumer gets the message.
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
