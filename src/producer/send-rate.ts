import { now as clock } from "../lib/time.ts";

/**
 * Estimates throughput while there is a backlog, and from that how many messages can be queued and still be sent in
 * time. The latency of a single message does not indicate throughput.
 */
export interface SendRate {
  /** Called when a backlog starts. */
  begin(): void;
  /** Called when a message is acknowledged while others are pending. */
  step(): void;
  /** Whether a message queued behind this many others would be sent within the horizon. */
  allows(messages: number): boolean;
}

/** The minimum backlog allowed: enough to measure the rate, and to keep every ordering mode busy meanwhile. */
const atLeast = 64;
/** Weight of one step in the moving average. */
const weight = 0.05;
/** Caps a step, so that an outage is not mistaken for a slow broker. */
const longestMs = 1_000;
/** Steps faster than this are timed in batches of `atOnce`, because reading the clock would dominate their cost. */
const shortMs = 0.1;
const atOnce = 8;

export function createSendRate(horizonMs: number, now: () => number = clock): SendRate {
  // Average duration of a step. Infinite until the first measurement.
  let averageMs = Number.POSITIVE_INFINITY;
  let since = 0;
  let steps = 0;
  return {
    begin() {
      since = now();
      steps = 0;
    },
    step() {
      steps++;
      if (averageMs < shortMs && steps < atOnce) {
        return;
      }
      const at = now();
      const tookMs = Math.min(longestMs, at - since) / steps;
      averageMs = averageMs > longestMs ? tookMs : averageMs + weight * steps * (tookMs - averageMs);
      since = at;
      steps = 0;
    },
    allows: (messages) => messages < Math.max(atLeast, horizonMs / averageMs),
  };
}
