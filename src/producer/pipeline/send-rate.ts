/**
 * Limits a queue to the bytes that the broker has acknowledged in the last few seconds, plus an initial allowance.
 * Nothing is extrapolated from a shorter period, because responses arrive in bursts that look like a much faster link.
 */
export interface SendRate {
  /** Records that a message of `size` bytes was acknowledged. */
  record(size: number): void;
  /** Whether a new message would be sent within `maxWaitMs` if `bytes` are ahead of it. */
  allows(bytes: number, maxWaitMs: number, time: number): boolean;
}

/** The allowance without evidence of the rate: what a link of 128 kbit/s carries. */
const slowBytesPerMs = 16;

interface Total {
  readonly time: number;
  readonly bytes: number;
}

export function createSendRate(startedAt: number, maxPeriodMs: number): SendRate {
  let totalBytes = 0;
  // The measurement starts at `older`, and moves on to `newer` when that is a period old.
  let older: Total = { time: startedAt, bytes: 0 };
  let newer = older;

  return {
    record(size) {
      totalBytes += size;
    },
    allows(bytes, maxWaitMs, time) {
      const periodMs = Math.min(maxPeriodMs, maxWaitMs);
      if (time - newer.time >= periodMs) {
        older = newer;
        newer = { time, bytes: totalBytes };
      }
      const share = periodMs / Math.max(periodMs, time - older.time);
      return bytes < slowBytesPerMs * maxWaitMs + share * (totalBytes - older.bytes);
    },
  };
}
