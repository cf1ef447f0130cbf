import { deduplicationAttribute } from "../producer/deduplication-id.ts";
import { getsAll } from "../protocol/subscription-type.ts";
import type { Delivery, DeliverySource } from "./delivery.ts";
import type { ResolvedSubscribeOptions } from "./options.ts";
import { createSequenceSet } from "./sequence-set.ts";

/** 16 million messages of one producer, or 16,384 producers of a thousand: 2 MiB, and as much again for their names. */
const handled = createSequenceSet(16_384);
/** The messages that a subscription has and has not handled, and the subscriptions in which copies of them wait. */
const claims = new Map<string, { delivery: Delivery; by: Duplicates; waiting: Duplicates[] }>();

/**
 * Keeps messages of producers with `deduplicate` from being handled twice, by any subscription of one name in this process. A copy of a message that
 * was handled is acknowledged. One of a message that is being handled waits for the outcome.
 */
export class Duplicates {
  /** Copies that were acknowledged. */
  count = 0;
  readonly waiting: Delivery[] = [];
  /** The program does not read, so the subscription claims nothing. */
  isPaused = false;
  readonly #options: ResolvedSubscribeOptions;
  readonly #deliver: (delivery: Delivery) => void;
  /** Partitions in which nothing may overtake a copy that waits for the subscription that had them before. */
  #blocked: DeliverySource[] = [];

  constructor(options: ResolvedSubscribeOptions, deliver: (delivery: Delivery) => void) {
    this.#options = options;
    this.#deliver = deliver;
  }

  admit(delivery: Delivery): void {
    const { source, message } = delivery;
    // A program that sends the attributes on must not make another message a copy of this one.
    if (deduplicationAttribute in message.attributes) {
      delete message.attributes[deduplicationAttribute];
    }
    const id = this.isPaused ? undefined : this.#idOf(delivery);
    const claim = id && claims.get(id.join());
    if (delivery.isLost) {
      source.forget(delivery);
    } else if (this.#blocked.includes(source)) {
      this.waiting.push(delivery);
    } else if (id && handled.has(...id)) {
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
        claims.set(id.join(), { delivery, by: this, waiting: [] });
      }
      this.#deliver(delivery);
    }
  }

  /** The message was handled, perhaps after another subscription has got it; or this subscription will not handle it. */
  settle(delivery: Delivery): void {
    const id = this.#idOf(delivery);
    if (id && delivery.isHandled) {
      handled.add(...id);
    }
    const claim = id && claims.get(id.join());
    if (id && claim?.delivery === delivery) {
      claims.delete(id.join());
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

  #idOf({ sentId }: Delivery): [session: string, sequence: number] | undefined {
    const parts = sentId?.split("-");
    return parts && [`${this.#options.topic} ${this.#options.subscription} ${parts[0]}`, Number(parts[1])];
  }
}
