import { delay } from "../../lib/timers.ts";
import type { Delivery } from "../delivery.ts";

/** A range of publish times, in milliseconds since the epoch. An end is infinite if it is not known. */
export interface PublishTimeRange {
  readonly from: number;
  readonly to: number;
}

export interface Loss extends PublishTimeRange {
  /** Number of messages that are known to be lost. */
  readonly count: number;
}

/**
 * A message gets its publish time from `send`, and may reach the log after newer messages. The default send timeout
 * limits that delay.
 */
const maxSendDelayMs = 60_000;
/** The minimum time between two reports of a loss that continues. */
const reportIntervalMs = 10_000;

/** Returns a range that covers everything stored between two messages, given their publish times if they are known. */
export function rangeBetween(previous: number | undefined, next: number = Number.POSITIVE_INFINITY): PublishTimeRange {
  const from = (previous ?? Number.NEGATIVE_INFINITY) - maxSendDelayMs;
  // Without a cap, a producer with a wrong clock could move the start past the end.
  return { from: Math.min(from, Date.now() - maxSendDelayMs), to: Math.min(next + maxSendDelayMs, Date.now()) };
}

/** Returns the range of the messages that the application has not handled, or `undefined` if there are none. */
export function unhandledLoss(deliveries: Iterable<Delivery>): Loss | undefined {
  const losses = [...deliveries]
    .filter(({ isHandled }) => !isHandled)
    .map(({ message: { publishTime } }) => ({ count: 1, from: publishTime, to: publishTime }));
  return losses.length > 0 ? losses.reduce(mergeLosses) : undefined;
}

/** Returns the part of a loss report that says what to republish. */
export function republishAdvice({ from, to }: PublishTimeRange): string {
  // Publish times come from other clients, and need not be valid dates.
  const [start, end] = [from, to].map((time): string | null => new Date(time).toJSON());
  if (to === Number.POSITIVE_INFINITY) {
    return `republish the unhandled messages sent ${start ? `from ${start} ` : ""}until delivery resumes`;
  }
  return `republish the unhandled messages sent ${start ? `from ${start} to` : "up to"} ${end ?? new Date().toJSON()}`;
}

/** Returns the advice for messages that a lagging subscription has skipped, which are still in the broker's log. */
export function skippedBacklogAdvice(range: PublishTimeRange): string {
  return `${republishAdvice(range)} (on Danube 0.15, see "Recover a skipped backlog" in docs/recovery.md)`;
}

export function mergeLosses(a: Loss, b: Loss): Loss {
  return { count: a.count + b.count, from: Math.min(a.from, b.from), to: Math.max(a.to, b.to) };
}

/** Reports a loss immediately, and merges the losses that follow it. A lagging consumer can have many per second. */
export class LossThrottle {
  readonly #report: (loss: Loss) => void;
  #pending: Loss | undefined;
  #cancelTimer: (() => void) | undefined;

  constructor(report: (loss: Loss) => void) {
    this.#report = report;
  }

  add(loss: Loss): void {
    this.#pending = this.#pending ? mergeLosses(this.#pending, loss) : loss;
    if (!this.#cancelTimer) {
      this.flush();
    }
  }

  /** Reports the pending losses without further delay. */
  flush(): void {
    const loss = this.#pending;
    this.#pending = undefined;
    this.#cancelTimer?.();
    this.#cancelTimer = loss && delay(() => this.flush(), reportIntervalMs);
    if (loss) {
      this.#report(loss);
    }
  }
}
