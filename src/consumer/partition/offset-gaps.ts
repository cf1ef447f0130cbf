import { delay } from "../../lib/sleep.ts";

/** Messages that are published at the same time may come in another order. */
const lateMs = 1_000;

/** Sees by the offsets whether a consumer that gets all messages has got them. */
export class OffsetGaps {
  /** The offset after the newest message, where there was one. */
  next: number | undefined;
  readonly #open = new Set<{ first: number; last: number; missed: number }>();
  readonly #onMissed: (count: number, first: number, last: number) => void;
  #counted = 0;

  constructor(onMissed: (count: number, first: number, last: number) => void) {
    this.#onMissed = onMissed;
  }

  /** The first `window` messages may be those that another consumer left open, with acknowledged ones between them. */
  came(offset: number, window: number): void {
    for (const gap of this.#open) {
      gap.missed -= offset >= gap.first && offset <= gap.last ? 1 : 0;
    }
    if (++this.#counted > window && this.next !== undefined && offset > this.next) {
      const gap = { first: this.next, last: offset - 1, missed: offset - this.next };
      this.#open.add(gap);
      delay(() => this.#open.delete(gap) && gap.missed > 0 && this.#onMissed(gap.missed, gap.first, gap.last), lateMs);
    }
    // Offsets begin anew when the broker was lost.
    this.next = Math.max(offset + 1, offset === 0 ? 0 : (this.next ?? 0));
  }

  /** Another consumer gets the messages, also those that are late. The next one may have any offset. */
  forget(): void {
    this.#open.clear();
    this.next = undefined;
    this.#counted = 0;
  }
}
