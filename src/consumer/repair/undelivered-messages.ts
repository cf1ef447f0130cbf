import { RecentSet } from "../../lib/bounded-collections.ts";
import { compact } from "../../wire/delivered-message.ts";
import type { Delivery } from "../delivery.ts";

/** The buffer's limits. A slow consumer receives messages long after the witness does. */
export const maxMessages = 10_000;
const maxBytes = 16 * 1024 * 1024;

/**
 * The messages that the witness has received and that come after the subscription's latest delivery. Earlier messages
 * are not missing, even if this consumer never saw them: the broker has passed them to other consumers.
 */
export class UndeliveredMessages {
  /** Number of messages that did not fit in the buffer. */
  evicted = 0;
  /** Whether the witness has lost its broker, so that it may lack the newest messages. */
  isInterrupted = false;
  readonly #messages = new Map<string, Delivery>();
  readonly #deliveredIds = new RecentSet<string>(maxMessages);
  #bytes = 0;

  onWitnessed(delivery: Delivery): void {
    if (this.#deliveredIds.has(delivery.id)) {
      this.clear();
    } else if (!this.#messages.has(delivery.id)) {
      compact(delivery.message);
      this.#messages.set(delivery.id, delivery);
      this.#bytes += delivery.message.payload.length;
      while (this.#messages.size > maxMessages || this.#bytes > maxBytes) {
        this.#removeOldest();
        this.evicted++;
      }
    }
  }

  onDelivered({ id }: Delivery): void {
    this.#deliveredIds.add(id);
    this.evicted = 0;
    while (this.#messages.has(id)) {
      this.#removeOldest();
    }
  }

  isEmpty(): boolean {
    return this.#messages.size === 0;
  }

  /** Returns the messages in arrival order. */
  all(): Delivery[] {
    return [...this.#messages.values()];
  }

  clear(): void {
    this.#messages.clear();
    this.#bytes = 0;
    this.evicted = 0;
  }

  #removeOldest(): void {
    const [oldest] = this.#messages.values();
    if (oldest) {
      this.#messages.delete(oldest.id);
      this.#bytes -= oldest.message.payload.length;
    }
  }
}
