import { now } from "../../lib/time.ts";
import { defaultWindow } from "../../wire/window.ts";
import type { Delivery } from "../delivery.ts";

/** By how much the latency must grow while slots are idle. Less could be jitter. */
const minWithheldMs = 1_000;
/** Messages that arrive within this time are one burst. */
const burstMs = 1_000;
/** How long delivery must pause after a burst that has exactly filled the default window. */
const minPauseMs = 5_000;

/**
 * Detects that the default window keeps messages from idle slots, for a client that may not read the window. Idle slots
 * alone prove nothing: an operator may have enlarged the window, and the topic may have no further messages.
 */
export class ShortageDetector {
  /** The latency when the current period of starvation began. */
  #initialLatencyMs: number | undefined;
  #wasWithheld = false;

  /**
   * Called periodically. Returns whether the shortage is evident.
   *
   * @param isStarved Whether a slot is idle, and the replicas appear to hold as many messages as the default window.
   */
  sample(isStarved: boolean, held: readonly Delivery[], latencyMs: number): boolean {
    if (!isStarved) {
      this.#initialLatencyMs = undefined;
      this.#wasWithheld = false;
      return false;
    }
    // The next sample confirms it, because the messages that a larger window allows may still be in transit.
    const isConfirmed = this.#wasWithheld;
    this.#initialLatencyMs ??= latencyMs;
    this.#wasWithheld = latencyMs - this.#initialLatencyMs >= minWithheldMs;
    return isConfirmed || hasBurstStopped(held);
  }
}

/** With long jobs, the next message arrives too late to serve as evidence. */
function hasBurstStopped(held: readonly Delivery[]): boolean {
  const times = held.map(({ deliveredAt }) => deliveredAt);
  const lastAt = Math.max(...times);
  return held.length === defaultWindow && lastAt - Math.min(...times) < burstMs && now() - lastAt >= minPauseMs;
}
