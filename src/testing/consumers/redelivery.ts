import type { Stored } from "./stored.ts";

/** The redelivery settings of a subscription. */
export interface Redelivery {
  readonly ackTimeoutMs: number;
  /** Interval between checks for ack timeouts. */
  readonly checkMs: number;
  /** How long a KeyShared consumer keeps its keys after its client disconnects. */
  readonly keepKeysMs: number;
  /** Backoff before the next delivery. `wantedMs` is the delay that the consumer requested. */
  delayMs(deliveries: number, wantedMs: number): number;
  /** After this many failed deliveries, a message is either settled or blocks the subscription. */
  readonly maxDeliveries: number;
  /** Whether an unsettled message blocks the subscription even without `sixth-delivery-stops-subscription`. */
  readonly stops?: boolean;
  /** Drops or dead-letters a message, and returns whether that succeeded. If omitted, no message is settled. */
  isSettled?(stored: Stored, deliveries: number, reason: string | undefined): boolean;
}

const longestDelayMs = 60_000;

/** Returns a real broker's timings, scaled by the ratio of `ackTimeoutMs` to its default of 30 s. */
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
