import { setBounded } from "../../lib/bounded-collections.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";
import { maxWindow } from "../../wire/window.ts";
import { offsetOf } from "../delivery.ts";

/** What a consumer has received since the broker last repeated its unacknowledged messages. */
export class ReceivedOffsets {
  highest = -1;
  /** The highest offset of a first delivery, also on the consumer's earlier streams. */
  highestNew: number;
  #lowest = Number.POSITIVE_INFINITY;
  /** The delivery counts of the latest redeliveries, by offset. */
  #counts: Map<number, number> | undefined;

  constructor(highestNew: number) {
    this.highestNew = highestNew;
  }

  add(message: DeliveredMessage): void {
    const offset = offsetOf(message);
    this.highest = Math.max(this.highest, offset);
    this.#lowest = Math.min(this.#lowest, offset);
    if (message.deliveryCount > 1) {
      this.#counts ??= new Map();
      setBounded(this.#counts, offset, message.deliveryCount, maxWindow);
    } else {
      this.highestNew = offset;
    }
  }

  spans(offset: number): boolean {
    return this.#lowest <= offset && offset <= this.highest;
  }

  /** Returns 0 for a message that is not known to have been received. */
  deliveryCountOf(offset: number, isOnlyConsumer: boolean): number {
    return this.#counts?.get(offset) ?? (isOnlyConsumer && this.spans(offset) ? 1 : 0);
  }
}
