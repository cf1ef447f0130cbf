import { now } from "./time.ts";

/**
 * Starts a countdown and returns a function that reports the remaining time in milliseconds. That function returns
 * `undefined` if `timeoutMs` is `undefined`.
 */
export function countdown(timeoutMs: number | undefined): () => number | undefined {
  const startedAt = now();
  return () => (timeoutMs === undefined ? undefined : Math.max(0, Math.round(timeoutMs - (now() - startedAt))));
}
