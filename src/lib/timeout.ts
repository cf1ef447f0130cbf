import { inheritedReason, noLongerNeeded, onAbort, unlessAborted, untilAborted } from "./abort.ts";
import { clearTimeout, now, setTimeout } from "./time.ts";
import { maxTimerMs } from "./timers.ts";

/** Maximum timer lag, in milliseconds, that is considered normal. */
const normalLagMs = 20;
/** The maximum grace period. */
const maxGraceMs = 5_000;

/**
 * Returns the grace period for a timeout whose timer fired `lateMs` milliseconds late. After a pause (blocking
 * computation, process suspension or machine sleep), timers fire before pending responses are read. Nothing can be sent
 * during the pause either, so the grace period makes up for the lost time. A result of 0 defers the timeout only to the
 * next event loop turn, after pending input has been read.
 */
export function graceMs(lateMs: number): number {
  return lateMs > normalLagMs ? Math.min(lateMs, maxGraceMs) : 0;
}

/** Runs `callback` after `ms` milliseconds plus the grace period. Returns a function that cancels the timer. */
export function expireAfter(callback: () => void, ms: number): () => void {
  const dueAt = now() + ms;
  let timer: ReturnType<typeof setTimeout>;
  function expire(): void {
    timer = setTimeout(callback, graceMs(now() - dueAt));
  }
  function wait(remainingMs: number): void {
    const next = remainingMs > maxTimerMs ? () => wait(remainingMs - maxTimerMs) : expire;
    timer = setTimeout(next, Math.min(maxTimerMs, remainingMs));
  }
  wait(ms);
  return () => clearTimeout(timer);
}

const tickMs = 1_000;

/** Like {@link expireAfter}, but a pause of the process counts as one second, however long it lasts. */
export function expireAfterRunning(callback: () => void, ms: number): () => void {
  let cancel: () => void;
  let isCanceled = false;

  function wait(remainingMs: number): void {
    if (remainingMs > tickMs) {
      // Deno 2.0 still runs a timer that is cleared in the turn in which it is due.
      const timer = setTimeout(() => isCanceled || wait(remainingMs - tickMs), tickMs);
      cancel = () => clearTimeout(timer);
    } else {
      cancel = expireAfter(callback, remainingMs);
    }
  }

  wait(ms);
  return () => {
    isCanceled = true;
    cancel();
  };
}

/** A timeout for one operation. */
export interface TimeLimit {
  /** Aborts when the timeout expires, when a signal passed to `timeLimit` aborts, or when `end()` is called. */
  readonly signal: AbortSignal;
  /** Whether the timeout expired before `end()` was called. */
  isExpired(): boolean;
  /** Clears the timer and aborts any remaining work. Must be called when the operation completes or fails. */
  end(): void;
}

export function timeLimit(ms: number, ...signals: (AbortSignal | undefined)[]): TimeLimit {
  return createTimeLimit((onExpired) => expireAfter(onExpired, ms), signals);
}

/** Runs `operation` with a signal that aborts after `ms`. */
export function withTimeLimit<T>(ms: number, operation: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const limit = timeLimit(ms);
  return operation(limit.signal).finally(limit.end);
}

/** @param startTimer Returns a function that cancels the timer. */
export function createTimeLimit(
  startTimer: (onExpired: () => void) => () => void,
  signals: readonly (AbortSignal | undefined)[],
): TimeLimit {
  const controller = new AbortController();
  let isExpired = false;
  // Avoid AbortSignal.any, which in Node leaks memory for as long as any of its source signals is alive.
  const cleanups = signals.map((signal) => onAbort(signal, () => controller.abort(inheritedReason(signal))));
  cleanups.push(
    startTimer(() => {
      isExpired = true;
      controller.abort();
    }),
  );
  return {
    signal: controller.signal,
    isExpired: () => isExpired,
    end() {
      for (const cleanup of cleanups) {
        cleanup?.();
      }
      controller.abort(noLongerNeeded);
    },
  };
}

/** Waits until `promise` settles, for at most `ms` milliseconds. Resolves with whether it did. Never rejects. */
export async function waitFor(promise: Promise<unknown>, ms: number): Promise<boolean> {
  const limit = timeLimit(ms);
  await unlessAborted(promise, limit.signal).catch(() => {});
  limit.end();
  return !limit.isExpired();
}

/** Resolves after `ms`, or when one of the signals aborts. */
export async function pause(ms: number, ...signals: (AbortSignal | undefined)[]): Promise<void> {
  const limit = timeLimit(ms, ...signals);
  await untilAborted(limit.signal);
  limit.end();
}

/**
 * Starts a countdown and returns a function that reports the remaining time in milliseconds. That function returns
 * `undefined` if `timeoutMs` is `undefined`.
 */
export function countdown(timeoutMs: number): () => number;
export function countdown(timeoutMs: number | undefined): () => number | undefined;
export function countdown(timeoutMs: number | undefined): () => number | undefined {
  const startedAt = now();
  return () => (timeoutMs === undefined ? undefined : Math.max(0, Math.round(timeoutMs - (now() - startedAt))));
}
