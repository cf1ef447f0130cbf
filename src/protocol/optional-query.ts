import { DanubeError } from "../errors.ts";
import { unlessAborted } from "../lib/abort.ts";
import { timeLimit } from "../lib/timeout.ts";

// An optional query is one that its caller can do without. It gets one short attempt.

const minTimeoutMs = 500;
const maxTimeoutMs = 3_000;

/** Returns the timeout of an optional query, which leaves most of `operationTimeoutMs` for the required calls. */
export function optionalTimeoutMs(operationTimeoutMs: number = Number.POSITIVE_INFINITY): number {
  return Math.min(maxTimeoutMs, Math.max(minTimeoutMs, Math.ceil(operationTimeoutMs / 4)));
}

/** Waits for a query that cannot be canceled, such as a call of the admin client. */
export async function awaitOptional<T>(query: Promise<T>, timeoutMs: number, signal?: AbortSignal): Promise<T> {
  const limit = timeLimit(timeoutMs, signal);
  try {
    return await unlessAborted(query, limit.signal);
  } catch (error) {
    throw limit.isExpired() ? new DanubeError("TIMEOUT", `no response within ${timeoutMs} ms`) : error;
  } finally {
    limit.end();
  }
}
