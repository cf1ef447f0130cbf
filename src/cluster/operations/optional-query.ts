import { DanubeError } from "../../errors.ts";
import { unlessAborted } from "../../lib/abort.ts";
import { timeLimit } from "../../lib/timeout.ts";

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

/**
 * Waits for an operation of the admin client, which may consist of many calls. If it takes long, a single call shows
 * whether the port is silent. A port that is only slow gets most of `operationTimeoutMs`.
 */
export async function awaitAdmin<T>(
  admin: { namespaces: { list(): Promise<unknown> } },
  operation: Promise<T>,
  operationTimeoutMs: number,
  signal: AbortSignal,
): Promise<T> {
  const timeoutMs = optionalTimeoutMs(operationTimeoutMs);
  const settled = Promise.allSettled([operation]);
  const isSlow = await awaitOptional(settled, timeoutMs / 4, signal).then(
    () => false,
    () => !signal.aborted,
  );
  if (isSlow) {
    await awaitOptional(Promise.race([settled, Promise.allSettled([admin.namespaces.list()])]), timeoutMs, signal);
  }
  return awaitOptional(operation, Math.ceil(operationTimeoutMs / 2), signal);
}
