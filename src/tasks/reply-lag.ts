import { now } from "../lib/time.ts";

/** A backlog is `minStreak` consecutive replies for other clients, with a lag of `minLagMs` over the baseline. */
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

  /** A subscription that has received nothing lately has caught up. */
  isBehind(): boolean {
    return this.#streak >= minStreak && this.#lagMs >= minLagMs && now() - this.#readAt < minLagMs;
  }
}
