import { now } from "../../lib/time.ts";
import type { Consumer } from "./consumer.ts";
import type { Redelivery } from "./redelivery.ts";
import { keyOf, type Stored } from "./stored-message.ts";

/** A message between its first delivery and its acknowledgement. */
export interface OpenMessage {
  readonly stored: Stored;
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
export interface OpenMessages {
  count(): number;
  add(stored: Stored): OpenMessage;
  remove(offset: bigint): void;
  get(offset: bigint): OpenMessage | undefined;
  all(): Iterable<OpenMessage>;
  /** Returns the messages that may be sent now. */
  due(): OpenMessage[];
  hasDead(): boolean;
  /** Records a delivery to a consumer. */
  sent(message: OpenMessage, consumer: Consumer): void;
  /** Records a nack or an ack timeout. */
  failed(message: OpenMessage, wantedDelayMs: number, reason: string | undefined): void;
  /** Extends a message's ack deadline. Returns whether the message is unacknowledged. */
  extend(offset: bigint, extensionMs: number): boolean;
  /** Requeues a consumer's messages for immediate redelivery. If `consumer` is `undefined`, requeues all messages. */
  release(consumer: Consumer | undefined): void;
}

/**
 * Creates a tracker for unacknowledged messages. A message that fails after `maxDeliveries` deliveries becomes dead.
 */
export function createOpenMessages(redelivery: Redelivery, maxDeliveries: number): OpenMessages {
  const messages = new Map<bigint, OpenMessage>();
  const counts = { unsent: 0, sent: 0, dead: 0 };

  function change(message: OpenMessage, state: OpenMessage["state"]): void {
    counts[message.state]--;
    counts[state]++;
    message.state = state;
  }

  return {
    count: () => messages.size,
    add(stored) {
      const message: OpenMessage = {
        stored,
        key: keyOf(stored),
        deliveries: 0,
        state: "unsent",
        dueAt: 0,
        consumer: undefined,
        reason: undefined,
      };
      messages.set(stored.offset, message);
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
    due() {
      // Avoid scanning the messages in the common case that all of them have been sent.
      if (counts.unsent === 0) {
        return [];
      }
      const time = now();
      return [...messages.values()].filter(({ state, dueAt }) => state === "unsent" && dueAt <= time);
    },
    hasDead: () => counts.dead > 0,
    sent(message, consumer) {
      change(message, "sent");
      message.deliveries++;
      message.dueAt = now() + redelivery.ackTimeoutMs;
      message.consumer = consumer;
    },
    failed(message, wantedDelayMs, reason) {
      if (message.state === "dead") {
        return;
      }
      message.consumer = undefined;
      message.reason = reason;
      if (message.deliveries >= maxDeliveries) {
        change(message, "dead");
        return;
      }
      change(message, "unsent");
      message.dueAt = now() + redelivery.delayMs(message.deliveries, wantedDelayMs);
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
          change(message, "unsent");
          message.dueAt = 0;
        }
      }
    },
  };
}
