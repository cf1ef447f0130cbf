import { type StallReport, sampleIntervalMs, stalledAfterMs } from "../../cluster/health/stall-monitor.ts";
import { now } from "../../lib/time.ts";
import { isAccessDenied } from "../errors.ts";
import type { Outage } from "../outage.ts";

/** The outages of a subscription, by partition name. */
export type Outages = ReadonlyMap<string, Outage>;

/** If no broker of the cluster responds, neither a slow call nor a move explains the wait. */
const clusterDownAfterMs = 10_000;

/**
 * Detects partitions that have no responding broker. It counts samples instead of reading the clock, because a process
 * that was paused has not had the chance to reconnect.
 */
export class ReceiveStallDetector {
  readonly #outages: () => Outages;
  readonly #isClusterDown: () => boolean;
  #observed: Map<string, { since: number; ms: number; isStalled: boolean }> | undefined;

  /** @param outages Returns the outages that no other stall explains. */
  constructor(outages: () => Outages, isClusterDown: () => boolean) {
    this.#isClusterDown = isClusterDown;
    this.#outages = outages;
  }

  sample(): void {
    const previous = this.#observed;
    this.#observed = undefined;
    for (const [partition, { since }] of this.#outages()) {
      const sample = previous?.get(partition);
      const earlier = sample?.since === since ? sample : undefined;
      const ms = earlier ? earlier.ms + sampleIntervalMs : 0;
      const isStalled = earlier?.isStalled || ms >= (this.#isClusterDown() ? clusterDownAfterMs : stalledAfterMs);
      this.#observed ??= new Map();
      this.#observed.set(partition, { since, ms, isStalled });
    }
  }

  stalls({ topic, subscription }: { topic: string; subscription: string }): StallReport[] {
    const stalled = [...(this.#observed ? this.#outages() : [])].flatMap(([partition, { since, error }]) => {
      const observed = this.#observed?.get(partition);
      return error && observed?.since === since && observed.isStalled ? { partition, since, error } : [];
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
