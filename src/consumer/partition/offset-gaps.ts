import { delay } from "../../lib/sleep.ts";

/** How long to wait for a gap to fill, because messages that are published concurrently may arrive out of order. */
const lateMs = 1_000;

/** Detects missed messages from gaps in the offsets. Valid only for a consumer that receives all messages. */
export class OffsetGaps {
  /** The offset that follows the newest received message, or `undefined` if no message has been received. */
  next: number | undefined;
  readonly #open = new Set<{ first: number; last: number; missed: number }>();
  readonly #onMissed: (count: number, first: number, last: number) => void;
  #counted = 0;

  constructor(onMissed: (count: number, first: number, last: number) => void) {
    this.#onMissed = onMissed;
  }

  /**
   * Records a received offset. Ignores gaps among the first `window` messages, which may be redeliveries of messages
   * that another consumer left unacknowledged.
   */
  came(offset: number, window: number): void {
    for (const gap of this.#open) {
      gap.missed -= offset >= gap.first && offset <= gap.last ? 1 : 0;
    }
    if (++this.#counted > window && this.next !== undefined && offset > this.next) {
      const gap = { first: this.next, last: offset - 1, missed: offset - this.next };
      this.#open.add(gap);
      delay(() => this.#open.delete(gap) && gap.missed > 0 && this.#onMissed(gap.missed, gap.first, gap.last), lateMs);
    }
    // Offsets restart from 0 after a broker failure.
    this.next = Math.max(offset + 1, offset === 0 ? 0 : (this.next ?? 0));
  }

  /** Ignores gaps among the next `window` messages, as at the start. */
  restartWindow(): void {
    this.#counted = 0;
  }

  /** Discards the open gaps and the expected offset. Called when another consumer takes over. */
  forget(): void {
    this.#open.clear();
    this.next = undefined;
    this.#counted = 0;
  }
}
