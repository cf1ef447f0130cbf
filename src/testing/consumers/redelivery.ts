import type { Stored } from "./stored-message.ts";

/** The redelivery settings of a subscription. */
export interface Redelivery {
  readonly ackTimeoutMs: number;
  /** Interval between checks for ack timeouts. */
  readonly checkMs: number;
  /** How long a KeyShared consumer keeps its keys after its client disconnects. */
  readonly keepKeysMs: number;
  /** Returns the backoff before the next delivery. `wantedMs` is the delay that the consumer requested. */
  delayMs(deliveries: number, wantedMs: number): number;
  /** Number of failed deliveries after which the poison policy (drop, dead-letter or block) applies to a message. */
  readonly maxDeliveries: number;
  /**
   * Whether a message that exhausts its deliveries blocks the subscription even if the
   * `sixth-delivery-stops-subscription` fault is disabled.
   */
  readonly stops?: boolean;
  /** Drops or dead-letters a message, and returns whether that succeeded. Omitted if the policy does neither. */
  isSettled?(stored: Stored, deliveries: number, reason: string | undefined): boolean;
}

const longestDelayMs = 60_000;

/**
 * Returns the redelivery settings of a real broker. The timings are scaled by the ratio of `ackTimeoutMs` to the
 * default ack timeout of 30 s.
 */
export function createRedelivery(ackTimeoutMs: number): Redelivery {
  const firstDelayMs = ackTimeoutMs / 30;
  return {
    ackTimeoutMs,
    checkMs: Math.max(1, ackTimeoutMs / 60),
    keepKeysMs: ackTimeoutMs / 10,
    maxDeliveries: 6,
    delayMs: (deliveries, wantedMs) =>
      Math.min(longestDelayMs, Math.max(wantedMs, firstDelayMs * 2 ** (deliveries - 1))),
  };
}
