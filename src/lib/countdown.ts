import { now } from "./time.ts";

/** Returns a function that returns the remaining milliseconds, rounded, or `undefined` if there is no timeout. */
export function countdown(timeoutMs: number | undefined): () => number | undefined {
  const startedAt = now();
  return () => (timeoutMs === undefined ? undefined : Math.max(0, Math.round(timeoutMs - (now() - startedAt))));
}
