/** A range of publish times, in milliseconds since the epoch. An end is infinite if it is not known. */
export interface PublishTimeRange {
  readonly from: number;
  readonly to: number;
}

/**
 * A message gets its publish time from `send`, and may reach the log after newer messages. The default send timeout
 * limits that delay.
 */
export const maxSendDelayMs = 60_000;

/** Returns a range that covers everything stored between two messages, given their publish times if they are known. */
export function rangeBetween(previous: number | undefined, next: number = Number.POSITIVE_INFINITY): PublishTimeRange {
  const from = (previous ?? Number.NEGATIVE_INFINITY) - maxSendDelayMs;
  // Without a cap, a producer with a wrong clock could move the start past the end.
  return { from: Math.min(from, Date.now() - maxSendDelayMs), to: Math.min(next + maxSendDelayMs, Date.now()) };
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
