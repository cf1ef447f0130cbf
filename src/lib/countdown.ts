import { now } from "./time.ts";

/** Returns a function that gives the whole milliseconds left of `timeoutMs`, or `undefined` if there is no limit. */
export function countdown(timeoutMs: number | undefined): () => number | undefined {
  const startedAt = now();
  return () => (timeoutMs === undefined ? undefined : Math.max(0, Math.round(timeoutMs - (now() - startedAt))));
}
