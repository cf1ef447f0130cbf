import { isDanubeError } from "../../errors.ts";
import { describe } from "../../lib/check.ts";
import { syncResult } from "../../lib/user-callbacks.ts";
import type { RunOptions } from "../subscription.ts";

export type Retries = NonNullable<RunOptions["retries"]>;

export const defaultRetries = 3;

export function backoffMs(attempt: number): number {
  return Math.min(30_000, 100 * 2 ** (attempt - 1)) * (1 - Math.random() / 2);
}

/** Applies the `retries` option to a failed attempt. Returns `false` if the retries are exhausted. */
export function retryDelayMs(retries: Retries, error: unknown, attempt: number): number | false {
  // Retrying cannot fix a payload that the schema cannot decode.
  if (isDanubeError(error) && error.code === "SCHEMA_REJECTED") {
    return false;
  }
  if (typeof retries === "number") {
    return attempt <= retries && backoffMs(attempt);
  }
  const logError = (thrown: unknown) =>
    console.error('danube: "retries" failed, so the message is not retried', thrown);
  try {
    const delayMs = syncResult(retries(error, attempt), logError);
    if (delayMs === false || (typeof delayMs === "number" && delayMs >= 0)) {
      return delayMs;
    }
    throw new TypeError(`"retries" must return a delay in milliseconds or false; received ${describe(delayMs)}`);
  } catch (thrown) {
    logError(thrown);
    return false;
  }
}
