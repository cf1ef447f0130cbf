import { maxTimerMs } from "./sleep.ts";
import { clearTimeout, now, setTimeout } from "./time.ts";

/** Maximum timer lag, in milliseconds, that is considered normal. */
const usualMs = 20;
/** The maximum grace period. */
const longestMs = 5_000;

/**
 * Returns the grace period for a timeout whose timer fired `lateMs` late. After a pause (blocking computation, process
 * suspension, machine sleep), timers fire before pending responses are read, and nothing was sent meanwhile, so the
 * lost time is added back. 0 means the next event loop turn, by which pending input has been read.
 */
export function graceMs(lateMs: number): number {
  return lateMs > usualMs ? Math.min(lateMs, longestMs) : 0;
}

/** Runs `work` after `ms` plus the grace period. Returns a function that cancels it. */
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
