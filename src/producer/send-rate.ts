import { now as clock } from "../lib/time.ts";

/**
 * Estimates throughput while there is a backlog, to determine how many queued messages can still be sent in time. The
 * latency of a single message does not indicate throughput.
 */
export interface SendRate {
  /** Called when a backlog starts. */
  begin(): void;
  /** Called when a message is acknowledged while others are pending. */
  step(): void;
  /** Whether a new message would be sent within `horizonMs` if `messages` others are queued ahead of it. */
  allows(messages: number): boolean;
}

/** Number of messages that may always be queued. This is enough to measure the rate and saturate any ordering mode. */
const atLeast = 64;
/** Weight of one sample in the exponential moving average. */
const weight = 0.05;
/** Maximum duration of one sample, so that an outage is not mistaken for a slow broker. */
const longestMs = 1_000;
/** If acknowledgments arrive at shorter intervals than this, they are timed in batches to read the clock less often. */
const shortMs = 0.1;
const atOnce = 8;

export function createSendRate(horizonMs: number, now: () => number = clock): SendRate {
  // Average time between acknowledgments. Infinite until the first measurement.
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
