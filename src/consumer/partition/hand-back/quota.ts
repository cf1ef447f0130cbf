import { now } from "../../../lib/time.ts";

/** How long it counts as evidence that a replica has finished a message. */
const evidenceTtlMs = 5_000;
const probeIntervalMs = 250;
/** The wait for a second trial, because the first may be a long job. It doubles with each trial that is unfinished. */
const minTrialIntervalMs = 4_000;

/** Resolves with whether a message has been acknowledged. Never rejects. */
type Probe = (signal: AbortSignal) => Promise<boolean>;

/**
 * Limits what the partitions of a topic hand back together. A replica that looks free on one partition may be busy with
 * another, and would then collect the messages of all. So a single message goes first, as a trial. Each time that the
 * latest message is finished, a share of the rest may follow.
 */
export class HandBackQuota {
  #remaining = 0;
  #expiresAt = 0;
  #trialAt = 0;
  #trialIntervalMs = minTrialIntervalMs;
  #latest: { readonly isFinished: Probe; checkedAt: number } | undefined;

  /** Whether a message may be handed back. `share` is the size of the next round. Never rejects. */
  async isAvailable(share: () => number, signal: AbortSignal): Promise<boolean> {
    const latest = this.#latest;
    if (latest && !this.#hasRemaining() && now() - latest.checkedAt >= probeIntervalMs) {
      const isRecent = now() - latest.checkedAt < evidenceTtlMs;
      latest.checkedAt = now();
      if ((await latest.isFinished(signal)) && this.#latest === latest) {
        this.#latest = undefined;
        this.#remaining = isRecent ? share() : 0;
        this.#expiresAt = now() + evidenceTtlMs;
        this.#trialAt = 0;
        this.#trialIntervalMs = minTrialIntervalMs;
      }
    }
    return this.#hasRemaining() || now() >= this.#trialAt;
  }

  /** Returns how many of `count` messages may go. `isFinished` asks about the newest one. */
  take(count: number, isFinished: Probe): number {
    const isTrial = !this.#hasRemaining();
    if (isTrial && now() < this.#trialAt) {
      return 0;
    }
    const allowed = isTrial ? 1 : Math.min(count, this.#remaining);
    this.#remaining -= isTrial ? 0 : allowed;
    this.#latest = { isFinished, checkedAt: now() };
    this.#trialAt = now() + this.#trialIntervalMs;
    this.#trialIntervalMs *= isTrial ? 2 : 1;
    return allowed;
  }

  #hasRemaining(): boolean {
    return this.#remaining > 0 && now() < this.#expiresAt;
  }
}
