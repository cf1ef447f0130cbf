import { closedError, DanubeError, isDanubeError } from "../../errors.ts";
import { type TopicOperation, withDetails } from "../../lib/error-details.ts";
import { createTimeLimit, expireAfter, expireAfterRunning } from "../../lib/timeout.ts";
import { tokenTimeoutError } from "../auth/token-failure.ts";
import type { Cluster } from "../cluster.ts";

/** The timeout and abort signals of a public operation that waits for brokers. */
export interface CallLimits {
  /** The operation's name in error messages. */
  name: string;
  /** A structured form of `name`, which lets the CLI write a custom timeout message. */
  operation?: TopicOperation;
  timeoutMs: number;
  /** Whether the timeout excludes the time for which the process is frozen. */
  excludesPauses?: boolean;
  /** Aborted when the client is closed. */
  closing: AbortSignal;
  /** The abort signal passed by the caller. */
  signal?: AbortSignal | undefined;
}

/**
 * Runs `fn` until it completes, times out (`TIMEOUT`, or `UNAUTHENTICATED` while the token function fails), the client
 * closes (`CLOSED`) or the caller aborts (`CANCELED`). Other errors are rethrown. The signal passed to `fn` is always
 * aborted afterwards, to cancel any remaining calls.
 */
export async function runWithTimeout<T>(
  { outages, tokenOutage }: Cluster,
  { name, operation, timeoutMs, excludesPauses, closing, signal }: CallLimits,
  fn: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const startTimer = excludesPauses ? expireAfterRunning : expireAfter;
  const limit = createTimeLimit((onExpired) => startTimer(onExpired, timeoutMs), [closing, signal]);
  const stopTracking = outages.trackOperation(timeoutMs);
  try {
    return await fn(limit.signal);
  } catch (reason) {
    if (signal?.aborted) {
      throw new DanubeError("CANCELED", `${name} was aborted`, { cause: signal.reason });
    }
    if (closing.aborted) {
      throw closedError("the client");
    }
    if (limit.isExpired()) {
      const problem = `${name} timed out after ${timeoutMs} ms`;
      const tokenFailure = tokenOutage()?.error;
      if (tokenFailure) {
        throw tokenTimeoutError(problem, tokenFailure);
      }
      const cause = isDanubeError(reason) ? reason : undefined;
      const detail = cause?.message ?? "no response received";
      throw withDetails(
        new DanubeError("TIMEOUT", `${problem}: ${detail}`, { cause }),
        operation && { timeout: { operation, ms: timeoutMs } },
      );
    }
    throw reason;
  } finally {
    limit.end();
    stopTracking();
  }
}
