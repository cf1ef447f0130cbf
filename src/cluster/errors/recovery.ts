import type { DanubeError } from "../../errors.ts";
import type { EventLog } from "../../events.ts";
import type { Backoff } from "../../lib/backoff.ts";
import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import { syncResult } from "../../lib/user-callbacks.ts";
import type { Classification } from "./error-table.ts";

/** Maximum number of consecutive retries for the "retry-limited" action. */
const maxRetries = 5;
/** Maximum time to keep retrying consecutive failures with the "retry-timed" action. */
const retryWindowMs = 10_000;

export interface RecoveryOptions {
  backoff: Backoff;
  /** Receives an event for each retry. */
  events: EventLog;
  /** The topic, partition or schema subject that the attempts refer to. */
  topic: string;
  /** Stops the retries when the operation times out or is canceled, or when the client closes. */
  signal: AbortSignal;
  /** Classifies a failed attempt using the error table. The callback must resolve the "health-check" action itself. */
  classify(reason: unknown): Promise<Classification> | Classification;
  /** Called for the "locate" action, to discard the cached route. */
  invalidateRoute?(error: DanubeError): void;
  /** Called before each backoff delay. */
  onRetry?: ((error: DanubeError) => void) | undefined;
  /** Waits for a backoff delay, and may end it early. */
  wait?: typeof sleep | undefined;
}

/**
 * The client's retry loop: runs `attempt` until it succeeds, its failure is final, or `signal` aborts.
 * Rejects with the last failure, a {@link DanubeError}.
 */
export async function recover<T>(attempt: () => Promise<T>, options: RecoveryOptions): Promise<T> {
  const { backoff, events, topic, signal, classify, invalidateRoute, onRetry, wait = sleep } = options;
  let retries = 0;
  let windowStartedAt: number | undefined;
  let lastError: DanubeError | undefined;
  for (let failures = 1; ; failures++) {
    try {
      return await attempt();
    } catch (reason) {
      const { error, action } = await classify(reason);
      if (action === "retry-limited") {
        retries++;
      } else if (action !== "retry") {
        retries = 0;
      }
      windowStartedAt = action === "retry-timed" ? (windowStartedAt ?? now()) : undefined;
      const isExhausted =
        retries > maxRetries || (windowStartedAt !== undefined && now() - windowStartedAt >= retryWindowMs);
      const isFinal = action === "fail" || action === "health-check" || isExhausted;
      if (isFinal || signal.aborted) {
        // If the signal interrupted this attempt, report the previous failure, which is more informative.
        const wasInterrupted = error.code === "CANCELED" || (signal.aborted && reason === signal.reason);
        throw lastError && wasInterrupted ? lastError : error;
      }
      lastError = error;
      if (action === "locate") {
        invalidateRoute?.(error);
      }
      const delayMs = backoffDelayMs(backoff, failures);
      onRetry?.(error);
      events.emit({ type: "retrying", topic, attempt: failures, delayMs, error });
      await wait(delayMs, signal);
      if (signal.aborted) {
        throw error;
      }
    }
  }
}

/**
 * Returns the backoff delay. Falls back to one second if a custom backoff function throws or returns an invalid value,
 * so that a faulty function can neither stop the retries nor cause a busy loop.
 */
function backoffDelayMs(backoff: Backoff, failures: number): number {
  try {
    const ms = syncResult(backoff(failures));
    return Number.isFinite(ms) && ms >= 0 ? ms : 1_000;
  } catch {
    return 1_000;
  }
}
