import * as ErrorCode from "./error-code.ts";
import { ConnectionError } from "./failures.ts";

/**
 * Rate limit for incoming frames that carry no data. After an initial burst, `perSecond` frames are allowed per second.
 */
const burst = 10_000;
const perSecond = 330;

/**
 * Number of additional incoming frames allowed for each request frame sent, because servers may legitimately respond to
 * every request frame with control frames.
 */
const perRequestFrame = 3;

/** A rate limiter for incoming frames that carry no data. */
export interface FloodGuard {
  /** Counts a frame that carries no data. Throws a {@link ConnectionError} if the limit is exceeded. */
  count(): void;
  /**
   * Records a sent request frame, which raises the allowance for incoming frames. Some servers, such as grpc-go,
   * respond to DATA frames with PINGs to estimate bandwidth. Others update the windows of closed streams, or reset
   * streams after responding.
   */
  recordSent(): void;
}

/**
 * Limits the frames that a peer could use for a cheap denial of service (RFC 9113 §10.5): PING, SETTINGS, PRIORITY,
 * empty DATA, and frames on closed streams.
 */
export function createFloodGuard(now: () => number): FloodGuard {
  let tokens = burst;
  let refilledAt = now();
  return {
    count() {
      if (--tokens >= 0) {
        return;
      }
      const currentTime = now();
      tokens = Math.min(burst, ((currentTime - refilledAt) / 1_000) * perSecond) - 1;
      refilledAt = currentTime;
      if (tokens < 0) {
        throw new ConnectionError(ErrorCode.enhanceYourCalm, "too many empty or control frames");
      }
    },
    recordSent() {
      if (tokens < burst) {
        tokens += perRequestFrame;
      }
    },
  };
}
