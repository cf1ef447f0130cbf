import { now } from "../lib/time.ts";

/** This many replies for other clients in a row, this much later than the promptest one, are a backlog. */
const minStreak = 20;
const minLagMs = 1_000;

/** Detects that a reply subscription is behind because of replies for other clients. */
export class ReplyLag {
  #streak = 0;
  /** The least age of a reply so far: the latency, and the difference between the clocks. */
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
