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
/**
 * A slow link: the assumed round trip until the rate has been measured, and the lowest assumed bandwidth (1 Mbit/s).
 */
const slowRoundTripMs = 200;
const slowBytesPerMs = 125;
/** Weight of one sample in the exponential moving averages. */
const sampleWeight = 0.05;
/** Maximum duration of a sample of small messages, so that an outage is not mistaken for a slow broker. */
const maxSampleMs = 1_000;
/** If acknowledgments arrive at shorter intervals than this, they are timed in batches to read the clock less often. */
export const shortIntervalMs = 0.1;
export const timedBatchSize = 8;

export function createSendRate({ horizonMs, concurrency }: SendRateOptions, now: () => number = clock): SendRate {
  const guaranteedMessages = Math.max(minMessages, Math.min(initialMessages, concurrency));
  const guaranteedBytes = horizonMs * slowBytesPerMs;
  // Number of messages and of bytes that are acknowledged within the horizon.
  let maxMessages = Math.max(guaranteedMessages, Math.min(initialMessages, horizonMs / slowRoundTripMs));
  let maxBytes = guaranteedBytes;
  // Average time between acknowledgments, which is infinite until the first sample, and average message size.
  let averageMs = Number.POSITIVE_INFINITY;
  let averageBytes = 0;
  // The current sample.
  let sampleStartedAt = 0;
  let sampleMessages = 0;
  let sampleBytes = 0;

  function beginSample(time: number): void {
    sampleStartedAt = time;
    sampleMessages = 0;
    sampleBytes = 0;
  }

  return {
    begin: () => beginSample(now()),
    step(size) {
      sampleMessages++;
      sampleBytes += size;
      if (averageMs < shortIntervalMs && sampleMessages < timedBatchSize) {
        return;
      }
      const time = now();
      const intervalMs =
        Math.min(time - sampleStartedAt, Math.max(maxSampleMs, sampleBytes / slowBytesPerMs)) / sampleMessages;
      const isFirst = averageMs === Number.POSITIVE_INFINITY;
      averageMs = isFirst ? intervalMs : averageMs + sampleWeight * sampleMessages * (intervalMs - averageMs);
      averageBytes = isFirst ? size : averageBytes + sampleWeight * (sampleBytes - sampleMessages * averageBytes);
      maxMessages = Math.max(guaranteedMessages, horizonMs / averageMs);
      maxBytes = Math.max(guaranteedBytes, (horizonMs / averageMs) * averageBytes);
      beginSample(time);
    },
    allows: (messages, bytes) => messages < minMessages || (messages < maxMessages && bytes < maxBytes),
  };
}
