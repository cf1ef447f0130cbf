import { createLinkedList } from "../../lib/linked-list.ts";
import type { Delivery } from "../delivery.ts";

/** Messages from all partitions that are waiting for the reader, in arrival order. */
export class ReceiveQueue {
  #arrived: ReturnType<typeof createLinkedList<Delivery>> | undefined;
  /** Requeued messages, which are delivered before all other messages. This list is usually short. */
  readonly #returned: Delivery[] = [];
  #wake: (() => void) | undefined;
  #count = 0;

  push(delivery: Delivery): void {
    delivery.place = ++this.#count;
    this.#arrived ??= createLinkedList();
    this.#arrived.add(delivery);
    this.wake();
  }

  /** Requeues a message at its original position, unless it was lost to another consumer. */
  putBack(delivery: Delivery): void {
    if (delivery.isLost) {
      delivery.source.forget(delivery);
    } else {
      this.#returned.splice(this.#returned.findLastIndex(({ place }) => place < delivery.place) + 1, 0, delivery);
      this.wake();
    }
  }

  shift(): Delivery | undefined {
    for (;;) {
      const first = this.#returned.shift() ?? this.#arrived?.oldest();
      if (first) {
        this.#arrived?.delete(first);
      }
      // The application may have acknowledged the message after a `break`.
      if (!first?.isHandled && !first?.isLost) {
        return first;
      }
      first.source.forget(first);
    }
  }

  /** Removes and returns the messages that match the predicate. */
  remove(which: (delivery: Delivery) => boolean): Delivery[] {
    const removed = [...this.#returned, ...(this.#arrived ?? [])].filter(which);
    for (const delivery of removed) {
      if (!this.#arrived?.delete(delivery)) {
        this.#returned.splice(this.#returned.indexOf(delivery), 1);
      }
    }
    return removed;
  }

  size(): number {
    return this.#returned.length + (this.#arrived?.size() ?? 0);
  }

  /** Resolves when a message may be available or `wake()` is called. Supports only one waiter. */
  changed(): Promise<void> {
    return new Promise((resolve) => (this.#wake = resolve));
  }

  wake(): void {
    this.#wake?.();
    this.#wake = undefined;
  }
}
