import { now } from "./time.ts";

/** Starts a countdown. The returned function reports the remaining milliseconds, or `undefined` without a timeout. */
export function countdown(timeoutMs: number | undefined): () => number | undefined {
  const startedAt = now();
  return () => (timeoutMs === undefined ? undefined : Math.max(0, Math.round(timeoutMs - (now() - startedAt))));
}
