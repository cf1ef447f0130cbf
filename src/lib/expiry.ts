import { maxTimerMs } from "./sleep.ts";
import { clearTimeout, now, setTimeout } from "./time.ts";

/** Maximum timer lag, in milliseconds, that is considered normal. */
const usualMs = 20;
/** The maximum grace period. */
const longestMs = 5_000;

/**
 * Returns the grace period for a timeout whose timer fired `lateMs` milliseconds late. After a pause (blocking
 * computation, process suspension or machine sleep), timers fire before pending responses are read. Nothing can be sent
 * during the pause either, so the grace period makes up for the lost time. A result of 0 defers the timeout only to the
 * next event loop turn, after pending input has been read.
 */
export function graceMs(lateMs: number): number {
  return lateMs > usualMs ? Math.min(lateMs, longestMs) : 0;
}

/** Runs `work` after `ms` milliseconds plus the grace period. Returns a function that cancels the timer. */
export function expireAfter(ms: number, work: () => void): () => void {
  const dueAt = now() + ms;
  let timer = setTimeout(
    () => {
      timer = setTimeout(work, graceMs(now() - dueAt));
    },
    Math.min(maxTimerMs, ms),
  );
  return () => clearTimeout(timer);
}
