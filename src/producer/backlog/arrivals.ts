import { now } from "../../lib/time.ts";

/** A caller that awaits its sends has made all of its calls this long into a pause. */
const settleMs = 1_000;
/** Allows for a few stragglers among a fixed number of workers. */
const tolerance = 1.1;

/**
 * Tells a server from a loop, a pool of workers or one `Promise.all`. A server's sends keep arriving while others wait,
 * so waiting would only make its requests pile up.
 */
export class Arrivals {
  #isServer = false;
  #pausedAt: number | undefined;
  #peak = 0;

  /** Called whenever sends have to wait. Returns what the caller has shown itself to be. */
  onPause(pending: number): "server" | undefined {
    if (this.#pausedAt === undefined) {
      this.#pausedAt = now();
      this.#peak = pending;
    }
    return this.#isServer ? "server" : undefined;
  }

  /** Called when sends flow freely again. */
  onResume(): void {
    this.#pausedAt = undefined;
    this.#isServer = false;
  }

  /** `pending` includes the new message. */
  onSend(pending: number, isPaced: boolean): void {
    if (isPaced || pending === 1) {
      this.onResume();
    } else if (this.#pausedAt !== undefined && now() - this.#pausedAt < settleMs) {
      this.#peak = Math.max(this.#peak, pending);
    } else if (this.#pausedAt !== undefined) {
      this.#isServer ||= pending > tolerance * this.#peak;
    }
  }
}
