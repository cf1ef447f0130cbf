import { now as clock } from "../../lib/time.ts";

/**
 * Estimates throughput while there is a backlog, to determine how much of a queue can still be sent in time. The
 * latency of a single message does not indicate throughput.
 */
export interface SendRate {
  /** Called when a backlog starts. */
  begin(): void;
  /** Called when a message of `size` bytes is acknowledged while others are pending. */
  step(size: number): void;
  /** Whether a new message would be sent within `horizonMs` if `messages` others, of `bytes` in total, are ahead. */
  allows(messages: number, bytes: number): boolean;
}

export interface SendRateOptions {
  horizonMs: number;
  /** Number of messages that are certain to be sent concurrently, and therefore do not wait for each other. */
  concurrency: number;
}

/** The rate can only be measured with a backlog, so this many messages of any size may always be queued. */
const minMessages = 2;
/** The most messages that are queued without evidence of the rate. This is enough to saturate any ordering mode. */
const initialMessages = 64;
/** A slow link: the assumed round trip until the rate has been measured, and the lowest assumed bandwidth (1 Mbit/s). */
const slowRoundTripMs = 200;
const slowBytesPerMs = 125;
/** Weight of one sample in the exponential moving averages. */
const weight = 0.05;
/** Maximum duration of a sample of small messages, so that an outage is not mistaken for a slow broker. */
const longestMs = 1_000;
/** If acknowledgments arrive at shorter intervals than this, they are timed in batches to read the clock less often. */
export const shortIntervalMs = 0.1;
export const timedBatchSize = 8;

export function createSendRate({ horizonMs, concurrency }: SendRateOptions, now: () => number = clock): SendRate {
  const alwaysMessages = Math.max(minMessages, Math.min(initialMessages, concurrency));
  const alwaysBytes = horizonMs * slowBytesPerMs;
  // Number of messages and of bytes that are acknowledged within the horizon.
  let maxMessages = Math.max(alwaysMessages, Math.min(initialMessages, horizonMs / slowRoundTripMs));
  let maxBytes = alwaysBytes;
  // Average time between acknowledgments, which is infinite until the first sample, and average message size.
  let averageMs = Number.POSITIVE_INFINITY;
  let averageBytes = 0;
  // The current sample.
  let since = 0;
  let steps = 0;
  let stepBytes = 0;

  function beginSample(at: number): void {
    since = at;
    steps = 0;
    stepBytes = 0;
  }

  return {
    begin: () => beginSample(now()),
    step(size) {
      steps++;
      stepBytes += size;
      if (averageMs < shortIntervalMs && steps < timedBatchSize) {
        return;
      }
      const at = now();
      const tookMs = Math.min(at - since, Math.max(longestMs, stepBytes / slowBytesPerMs)) / steps;
      const isFirst = averageMs === Number.POSITIVE_INFINITY;
      averageMs = isFirst ? tookMs : averageMs + weight * steps * (tookMs - averageMs);
      averageBytes = isFirst ? size : averageBytes + weight * (stepBytes - steps * averageBytes);
      maxMessages = Math.max(alwaysMessages, horizonMs / averageMs);
      maxBytes = Math.max(alwaysBytes, (horizonMs / averageMs) * averageBytes);
      beginSample(at);
    },
    allows: (messages, bytes) => messages < minMessages || (messages < maxMessages && bytes < maxBytes),
  };
}
