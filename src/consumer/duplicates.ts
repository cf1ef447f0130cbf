import { getsAll } from "../protocol/subscription-type.ts";
import { attribute } from "../wire/attributes.ts";
import type { Delivery, DeliverySource } from "./delivery.ts";
import { HandledIds } from "./handled-ids.ts";
import type { ResolvedSubscribeOptions } from "./options.ts";

/**
 * Unhandled messages by deduplication key. Each entry records the subscription that is handling the message and the
 * subscriptions that hold a duplicate of it.
 */
const claims = new Map<string, { delivery: Delivery; by: Duplicates; waiting: Duplicates[] }>();

/**
 * Filters duplicates of messages sent with `deduplicate` or a `deduplicationId`, across all subscriptions of the same
 * name in this process. A duplicate of a handled message is acknowledged. If the original is still being handled, the
 * duplicate is held until the outcome is known.
 */
export class Duplicates {
  /** Number of duplicates discarded. */
  count = 0;
  readonly waiting: Delivery[] = [];
  /** Whether the application has stopped reading. A paused subscription claims no messages. */
  isPaused = false;
  readonly #options: ResolvedSubscribeOptions;
  readonly #handled: HandledIds;
  readonly #deliver: (delivery: Delivery) => void;
  /**
   * Partitions whose messages are held back to preserve order, because the previous consumer is still handling the
   * original of a duplicate.
   */
  #blocked: DeliverySource[] = [];

  constructor(options: ResolvedSubscribeOptions, cluster: string, deliver: (delivery: Delivery) => void) {
    this.#options = options;
    this.#handled = new HandledIds(options.topic, options.subscription, cluster);
    this.#deliver = deliver;
  }

  admit(delivery: Delivery): void {
    const { source, message } = delivery;
    // Remove the deduplication IDs, so that a message that forwards these attributes is not treated as a duplicate.
    if (attribute.sentId in message.attributes) {
      delete message.attributes[attribute.sentId];
    }
    if (attribute.givenId in message.attributes) {
      delete message.attributes[attribute.givenId];
    }
    const id = this.isPaused ? undefined : this.#handled.keyOf(delivery);
    const claim = id && claims.get(id);
    if (delivery.isLost) {
      source.forget(delivery);
    } else if (this.#blocked.includes(source)) {
      this.waiting.push(delivery);
    } else if (id && this.#handled.has(delivery, id)) {
      this.count++;
      source.handled(delivery);
    } else if (claim) {
      claim.waiting = [...new Set(claim.waiting).add(this)];
      this.waiting.push(delivery);
      if (claim.by !== this && getsAll(this.#options.type)) {
        this.#blocked.push(source);
      }
    } else {
      if (id) {
        claims.set(id, { delivery, by: this, waiting: [] });
      }
      this.#deliver(delivery);
    }
  }

  /**
   * Releases the claim on a message that was handled (possibly after a takeover) or that this subscription will not
   * handle.
   */
  settle(delivery: Delivery): void {
    const id = this.#handled.keyOf(delivery);
    if (id && delivery.isHandled) {
      this.#handled.add(delivery, id);
    }
    const claim = id ? claims.get(id) : undefined;
    if (id && claim?.delivery === delivery) {
      claims.delete(id);
      for (const other of claim.waiting) {
        other.#admitWaiting();
      }
    }
  }

  /**
   * Releases the claims on messages that the application has not received yet. If `isClosed` is set, releases all
   * claims.
   */
  pause(isClosed: boolean): void {
    this.isPaused = true;
    this.#admitWaiting();
    for (const { by, delivery } of claims.values()) {
      if (by === this && (isClosed || delivery.attempts === 0)) {
        this.settle(delivery);
      }
    }
  }

  #admitWaiting(): void {
    this.#blocked = [];
    for (const delivery of this.waiting.splice(0)) {
      this.admit(delivery);
    }
  }
}
