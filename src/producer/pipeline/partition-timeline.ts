import type { DanubeError } from "../../errors.ts";
import { now } from "../../lib/time.ts";

/** If acknowledgments arrive at shorter intervals than this, they are timed in batches to read the clock less often. */
const shortIntervalMs = 0.1;
const timedBatchSize = 8;

/** The part of a queued message that a timeline reads. */
export interface TimedMessage {
  readonly deadline: number;
  readonly limitMs: number;
  /** The value of {@link PartitionTimeline.outageMs} when the message was queued. */
  readonly earlierOutageMs: number;
  readonly failure: DanubeError | undefined;
}

/**
 * Records when the queue of one partition advances. A message also waits in the queue during an outage, so its waiting
 * time alone does not show whether the application or the broker caused a timeout.
 */
export class PartitionTimeline {
  /** Total duration of the outages that have ended. */
  outageMs: number = 0;
  #advancedAt = Number.NEGATIVE_INFINITY;
  #failure: DanubeError | undefined;
  #failedAt = Number.NEGATIVE_INFINITY;
  /** The shortest and the latest time from `send` to the acknowledgment. */
  #shortestMs = Number.POSITIVE_INFINITY;
  #latestMs = 0;
  /** Number of acknowledgments that may pass before the clock is read again. */
  #acksUntilSample = 0;

  /** Called when a message is acknowledged while others are pending, before the next one is sent. */
  onAcknowledged({ deadline, limitMs, failure }: TimedMessage): void {
    const queuedAt = deadline - limitMs;
    if (this.#acksUntilSample-- > 0 && queuedAt < this.#advancedAt && !failure) {
      return;
    }
    const time = now();
    const waitingSince = Math.max(this.#advancedAt, queuedAt);
    if (failure) {
      this.onFailure(failure, time);
    }
    // A broker that hangs causes no failure if the timeout of the message is shorter than that of an attempt.
    if (this.#failedAt > waitingSince || time - waitingSince >= limitMs / 2) {
      this.outageMs += Math.round(time - waitingSince);
    }
    this.#acksUntilSample = time - waitingSince < shortIntervalMs * timedBatchSize ? timedBatchSize - 1 : 0;
    this.#advancedAt = time;
    this.#latestMs = time - queuedAt;
    this.#shortestMs = Math.min(this.#shortestMs, this.#latestMs);
  }

  /**
   * Called when a message expires because of a backlog. Under a lasting overload, every message reaches the front of
   * the queue too late, and the lack of acknowledgments is not an outage.
   */
  onBacklogTimeout(): void {
    this.#advancedAt = now();
  }

  onFailure(failure: DanubeError, time: number = now()): void {
    this.#failure = failure;
    this.#failedAt = time;
  }

  /**
   * Whether a broker that can respond quickly now acknowledges only old messages. Concurrent sends then wait behind
   * each other on the link, although they count as sent.
   */
  isCongested({ limitMs }: TimedMessage): boolean {
    return this.#shortestMs < limitMs / 2 && this.#latestMs > limitMs / 2;
  }

  /** Returns how long a message that is still waiting has been in a queue that was advancing. */
  backlogMsOf({ deadline, limitMs, earlierOutageMs }: TimedMessage): number {
    const backlogMs = this.#advancedAt - (deadline - limitMs) - (this.outageMs - earlierOutageMs);
    return backlogMs > 0 ? Math.floor(backlogMs) : 0;
  }

  /** Returns the latest failure since the message was queued. */
  failureDuring({ deadline, limitMs }: TimedMessage): DanubeError | undefined {
    return this.#failedAt >= deadline - limitMs ? this.#failure : undefined;
  }

  /** Returns the latest failure, unless the queue has advanced since. */
  currentFailure(): DanubeError | undefined {
    return this.#failedAt > this.#advancedAt ? this.#failure : undefined;
  }
}
