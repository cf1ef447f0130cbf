import { now } from "../../lib/time.ts";
import type { Consumer } from "./consumer.ts";
import type { RedeliverySettings } from "./redelivery.ts";
import { keyOf, type LogEntry } from "./stored-message.ts";

/** A message between its first delivery and its acknowledgement. */
export interface UnackedMessage {
  readonly entry: LogEntry;
  readonly key: string;
  deliveries: number;
  /** Delivery state. A message is `"dead"` once it has exhausted its delivery attempts. */
  state: "unsent" | "sent" | "dead";
  /** For an unsent message, the earliest time at which it may be sent. For a sent message, its ack deadline. */
  dueAt: number;
  consumer: Consumer | undefined;
  /** The reason for the last failure. */
  reason: string | undefined;
}

/** The unacknowledged messages of a reliable subscription, oldest first. */
export interface UnackedMessages {
  count(): number;
  add(entry: LogEntry): UnackedMessage;
  remove(offset: bigint): void;
  get(offset: bigint): UnackedMessage | undefined;
  all(): Iterable<UnackedMessage>;
  /** Returns the messages that may be sent now. */
  dueMessages(): UnackedMessage[];
  hasDead(): boolean;
  /** Records a delivery to a consumer. */
  markSent(message: UnackedMessage, consumer: Consumer): void;
  /** Records a nack or an ack timeout. */
  markFailed(message: UnackedMessage, requestedDelayMs: number, reason: string | undefined): void;
  /** Extends a message's ack deadline. Returns whether the message is unacknowledged. */
  extend(offset: bigint, extensionMs: number): boolean;
  /** Requeues a consumer's messages for immediate redelivery. If `consumer` is `undefined`, requeues all messages. */
  release(consumer: Consumer | undefined): void;
  /** Applies another policy. A failed message becomes dead, or is revived, according to the new limit. */
  reconfigure(redelivery: RedeliverySettings, maxDeliveries: number): void;
}

/**
 * Creates a tracker for unacknowledged messages. A message that fails after `maxDeliveries` deliveries becomes dead.
 */
export function createUnackedMessages(initialRedelivery: RedeliverySettings, initialLimit: number): UnackedMessages {
  let redelivery = initialRedelivery;
  let maxDeliveries = initialLimit;
  const messages = new Map<bigint, UnackedMessage>();
  const counts = { unsent: 0, sent: 0, dead: 0 };

  function setState(message: UnackedMessage, state: UnackedMessage["state"]): void {
    counts[message.state]--;
    counts[state]++;
    message.state = state;
  }

  return {
    count: () => messages.size,
    add(entry) {
      const message: UnackedMessage = {
        entry,
        key: keyOf(entry),
        deliveries: 0,
        state: "unsent",
        dueAt: 0,
        consumer: undefined,
        reason: undefined,
      };
      messages.set(entry.offset, message);
      counts.unsent++;
      return message;
    },
    remove(offset) {
      const message = messages.get(offset);
      if (message) {
        messages.delete(offset);
        counts[message.state]--;
      }
    },
    get: (offset) => messages.get(offset),
    all: () => messages.values(),
    dueMessages() {
      // Avoid scanning the messages in the common case that all of them have been sent.
      if (counts.unsent === 0) {
        return [];
      }
      const time = now();
      return [...messages.values()].filter(({ state, dueAt }) => state === "unsent" && dueAt <= time);
    },
    hasDead: () => counts.dead > 0,
    markSent(message, consumer) {
      setState(message, "sent");
      message.deliveries++;
      message.dueAt = now() + redelivery.ackTimeoutMs;
      message.consumer = consumer;
    },
    markFailed(message, requestedDelayMs, reason) {
      if (message.state === "dead") {
        return;
      }
      message.consumer = undefined;
      message.reason = reason;
      if (message.deliveries >= maxDeliveries) {
        setState(message, "dead");
        return;
      }
      setState(message, "unsent");
      message.dueAt = now() + redelivery.delayMs(message.deliveries, requestedDelayMs);
    },
    extend(offset, extensionMs) {
      const message = messages.get(offset);
      // A message that awaits redelivery gets a new deadline when it is sent.
      if (message?.state === "sent") {
        message.dueAt = Math.max(message.dueAt, now()) + extensionMs;
      }
      return message !== undefined;
    },
    release(consumer) {
      for (const message of messages.values()) {
        if (message.state !== "dead" && (consumer === undefined || message.consumer === consumer)) {
          setState(message, "unsent");
          message.dueAt = 0;
        }
      }
    },
    reconfigure(newRedelivery, newLimit) {
      redelivery = newRedelivery;
      maxDeliveries = newLimit;
      const latest = now() + redelivery.delayMs(1, Number.POSITIVE_INFINITY);
      for (const message of messages.values()) {
        if (message.state !== "sent") {
          message.dueAt = message.state === "dead" ? 0 : Math.min(message.dueAt, latest);
          setState(message, message.deliveries >= maxDeliveries ? "dead" : "unsent");
        }
      }
    },
  };
}
