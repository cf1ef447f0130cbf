// The interface between a partition's gate and the code that reads the metrics, which is loaded on demand.

import type { SubscriptionBacklog } from "../types.ts";

/** What a partition may send until its next reading. */
export interface Grant {
  /** Number of messages. */
  readonly credit: number;
  /** Set if there is nothing to wait for. For this long, sends use no credit. */
  readonly idleMs?: number;
  /** Set if a subscription is behind. The minimum pause before the next reading, to limit the load on the broker. */
  readonly pollMs?: number | undefined;
}

/** Applies without a reading. A short-lived producer that uses less than three quarters of it never reads the metrics. */
export const unreadGrant: Grant = { credit: 8 };

/** Applies while there is nothing to wait for. Its credit covers the next reading, so that sends need not wait for that. */
export function idleGrant(idleMs: number): Grant {
  return { credit: 64, idleMs };
}

/** A partition's sends. */
export interface GateState {
  readonly started: number;
  readonly acknowledged: number;
  readonly settled: number;
  /** Number of sends that have used the current grant. */
  readonly sent: number;
  /** Whether the caller has asked for backpressure, by awaiting `ready()` or as a bulk command. */
  isPaced(): boolean;
  /** Whether the sends forward messages that are piling up in another topic. A wait would make that one overflow. */
  isRelayBehind(): boolean;
  /** Whether a wait could fail a send with a signal, or hold up a handler, which may even be waiting for itself. */
  isUrgent(): boolean;
}

export interface GrantSource {
  /** Awaits `defer` before it reads, and may then use a page that another partition has read meanwhile. */
  request(state: GateState, defer: () => Promise<void> | undefined): Promise<Grant>;
  /** Stops waiting for the subscriptions that are holding back sends. `released` messages are then sent at once. */
  giveUp(reason: string, released: number): void;
  backlogs(): SubscriptionBacklog[];
}
