import { createLinkedList } from "../lib/linked-list.ts";
import type { Delivery } from "./delivery.ts";

/** The messages of all partitions that wait for the reader, in the order in which they came. */
export class ReceiveQueue {
  #arrived: ReturnType<typeof createLinkedList<Delivery>> | undefined;
  /** The few that a reader has put back. They came before all others. */
  readonly #returned: Delivery[] = [];
  #wake: (() => void) | undefined;
  #count = 0;

  push(delivery: Delivery): void {
    delivery.place = ++this.#count;
    this.#arrived ??= createLinkedList();
    this.#arrived.add(delivery);
    this.wake();
  }

  /** It was taken, and is to be taken again, in its old place, unless another consumer has it by now. */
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
      // The program may have acknowledged it after a `break`.
      if (!first?.isHandled && !first?.isLost) {
        return first;
      }
      first.source.forget(first);
    }
  }

  /** Takes out those that `which` is true of. */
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

  /** Resolves when there may be something new, or by `wake()`. For the one reader. */
  changed(): Promise<void> {
    return new Promise((resolve) => (this.#wake = resolve));
  }

  wake(): void {
    this.#wake?.();
    this.#wake = undefined;
  }
}
