import { now } from "../lib/time.ts";

/** The weight of a new sample in the moving average, as in TCP's estimate of the round-trip time. */
const weight = 1 / 8;

/** Estimates how long a successful send attempt takes. Times one attempt at a time, so most messages cost nothing. */
export class SendLatency {
  #averageMs: number | undefined;
  #timed: object | undefined;
  #startedAt = 0;

  get averageMs(): number | undefined {
    return this.#averageMs;
  }

  onStart(message: object): void {
    if (!this.#timed) {
      this.#timed = message;
      this.#startedAt = now();
    }
  }

  onAcknowledged(message: object): void {
    if (this.#timed === message) {
      const ms = now() - this.#startedAt;
      this.#averageMs = weight * ms + (1 - weight) * (this.#averageMs ?? ms);
      this.#timed = undefined;
    }
  }

  onFailed(message: object): void {
    if (this.#timed === message) {
      this.#timed = undefined;
    }
  }
}
