import { getsAll } from "../protocol/subscription-type.ts";
import { attribute } from "../wire/attributes.ts";
import type { Delivery, DeliverySource } from "./delivery.ts";
import { HandledIds } from "./handled-ids.ts";
import type { ResolvedSubscribeOptions } from "./options.ts";

/** The messages that a subscription has and has not handled, and the subscriptions in which copies of them wait. */
const claims = new Map<string, { delivery: Delivery; by: Duplicates; waiting: Duplicates[] }>();

/**
 * Keeps messages with `deduplicate` or a `deduplicationId` from being handled twice, by any subscription of one name in this process. A copy of a message that
 * was handled is acknowledged. One of a message that is being handled waits for the outcome.
 */
export class Duplicates {
  /** Copies that were acknowledged. */
  count = 0;
  readonly waiting: Delivery[] = [];
  /** The program does not read, so the subscription claims nothing. */
  isPaused = false;
  readonly #options: ResolvedSubscribeOptions;
  readonly #handled: HandledIds;
  readonly #deliver: (delivery: Delivery) => void;
  /** Partitions in which nothing may overtake a copy that waits for the subscription that had them before. */
  #blocked: DeliverySource[] = [];

  constructor(options: ResolvedSubscribeOptions, cluster: string, deliver: (delivery: Delivery) => void) {
    this.#options = options;
    this.#handled = new HandledIds(options.topic, options.subscription, cluster);
    this.#deliver = deliver;
  }

  admit(delivery: Delivery): void {
    const { source, message } = delivery;
    // A program that sends the attributes on must not make another message a copy of this one.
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

  /** The message was handled, perhaps after another subscription has got it; or this subscription will not handle it. */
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

  /** Leaves the messages that the program has not got to other subscriptions; `isClosed`: all. */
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
