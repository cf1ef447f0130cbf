import { now } from "../lib/time.ts";

/**
 * A subscription is behind if it has received this many consecutive replies for other clients, and their age exceeds
 * the baseline by at least `minLagMs`.
 */
const minStreak = 20;
const minLagMs = 1_000;

/** Detects that a reply subscription is behind because of replies for other clients. */
export class ReplyLag {
  #streak = 0;
  /** The lowest reply age seen so far, which reflects latency plus clock skew. */
  #baselineMs = Number.POSITIVE_INFINITY;
  #lagMs = 0;
  #readAt = 0;

  onReply(publishedAt: Date, isOwn: boolean): void {
    const ageMs = Date.now() - publishedAt.getTime();
    this.#baselineMs = Math.min(this.#baselineMs, ageMs);
    this.#lagMs = ageMs - this.#baselineMs;
    this.#streak = isOwn ? 0 : this.#streak + 1;
    this.#readAt = now();
  }

  /** Whether the subscription has a backlog. A subscription that has received nothing recently counts as caught up. */
  isBehind(): boolean {
    return this.#streak >= minStreak && this.#lagMs >= minLagMs && now() - this.#readAt < minLagMs;
  }
}
