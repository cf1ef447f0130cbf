/** Exponential backoff settings for retries. */
export interface BackoffOptions {
  /** Delay before the first retry, in milliseconds. Default: 50. */
  initialMs?: number | undefined;
  /** Maximum delay between retries, in milliseconds. Default: 2,000. */
  maxMs?: number | undefined;
  /** Multiplier applied to the delay after each failure. Must be from 1 to 100. Default: 2. */
  factor?: number | undefined;
  /**
   * Fraction of each delay that is randomized. Must be from 0 to 1. Jitter prevents clients from retrying at the same
   * time. Default: 0.5.
   */
  jitter?: number | undefined;
}

/** Returns the delay before the next retry, in milliseconds. `attempt` is the number of failures, starting at 1. */
export type Backoff = (attempt: number) => number;

export function exponentialBackoff(options: BackoffOptions = {}, random: () => number = Math.random): Backoff {
  const { initialMs = 50, maxMs = 2_000, factor = 2, jitter = 0.5 } = options;
  return (attempt) => {
    const baseDelayMs = Math.min(maxMs, initialMs * factor ** (attempt - 1));
    return baseDelayMs * (1 - jitter * random());
  };
}
