import { type StallReport, sampleIntervalMs, stalledAfterMs } from "../../cluster/health/stall-monitor.ts";
import { now } from "../../lib/time.ts";
import { isAccessDenied } from "../errors.ts";
import type { Outage } from "../outage.ts";

/** The outages of a subscription, by partition name. */
export type Outages = ReadonlyMap<string, Outage>;

/**
 * Detects partitions that have no responding broker. It counts samples instead of reading the clock, because a process
 * that was paused has not had the chance to reconnect.
 */
export class ReceiveStallDetector {
  readonly #outages: () => Outages;
  #observed: Map<string, { since: number; ms: number }> | undefined;

  /** @param outages Returns the outages that no other stall explains. */
  constructor(outages: () => Outages) {
    this.#outages = outages;
  }

  sample(): void {
    const previous = this.#observed;
    this.#observed = undefined;
    for (const [partition, { since }] of this.#outages()) {
      const previousSample = previous?.get(partition);
      this.#observed ??= new Map();
      this.#observed.set(partition, {
        since,
        ms: previousSample?.since === since ? previousSample.ms + sampleIntervalMs : 0,
      });
    }
  }

  stalls({ topic, subscription }: { topic: string; subscription: string }): StallReport[] {
    const stalled = [...(this.#observed ? this.#outages() : [])].flatMap(([partition, { since, error }]) => {
      const observed = this.#observed?.get(partition);
      return error && observed?.since === since && observed.ms >= stalledAfterMs ? { partition, since, error } : [];
    });
    const [first] = stalled;
    if (!first) {
      return [];
    }
    const othersSuffix = stalled.length > 1 ? ` and ${stalled.length - 1} other partition(s)` : "";
    const seconds = Math.round((now() - first.since) / 1_000);
    const problem = `subscription ${subscription} has been unable to receive from ${first.partition}${othersSuffix} for ${seconds} s`;
    const suspects = isAccessDenied(first.error) ? "the token and its roles" : "the brokers and the network";
    const message = `${problem} (${first.error.message}); the client keeps retrying; check ${suspects}`;
    return [{ code: "RECEIVE_STALLED", level: "unready", topic, subscription, message }];
  }
}
