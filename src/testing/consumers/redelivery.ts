import type { LogEntry } from "./stored-message.ts";

/** The redelivery settings of a subscription. */
export interface RedeliverySettings {
  readonly ackTimeoutMs: number;
  /** Interval between checks for ack timeouts. */
  readonly checkIntervalMs: number;
  /** How long a KeyShared consumer keeps its keys after its client disconnects. */
  readonly keyRetentionMs: number;
  /** Returns the backoff before the next delivery. `requestedMs` is the delay that the consumer requested. */
  delayMs(deliveries: number, requestedMs: number): number;
  /** Number of failed deliveries after which the poison policy (drop, dead-letter or block) applies to a message. */
  readonly maxDeliveries: number;
  /**
   * Whether a message that exhausts its deliveries blocks the subscription even if the
   * `sixth-delivery-stops-subscription` fault is disabled.
   */
  readonly blocksWhenExhausted?: boolean;
  /** Drops or dead-letters a message, and returns whether that succeeded. Omitted if the policy does neither. */
  applyPoisonPolicy?(entry: LogEntry, deliveries: number, reason: string | undefined): boolean;
}

const maxDelayMs = 60_000;

/**
 * Returns the redelivery settings of a real broker. The timings are scaled by the ratio of `ackTimeoutMs` to the
 * default ack timeout of 30 s.
 */
export function createRedeliverySettings(ackTimeoutMs: number): RedeliverySettings {
  const firstDelayMs = ackTimeoutMs / 30;
  return {
    ackTimeoutMs,
    checkIntervalMs: Math.max(1, ackTimeoutMs / 60),
    keyRetentionMs: ackTimeoutMs / 10,
    maxDeliveries: 6,
    delayMs: (deliveries, requestedMs) =>
      Math.min(maxDelayMs, Math.max(requestedMs, firstDelayMs * 2 ** (deliveries - 1))),
  };
}
