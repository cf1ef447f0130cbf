import type { DanubeError } from "../../errors.ts";
import type { EventLog } from "../../events.ts";
import type { Backoff } from "../../lib/backoff.ts";
import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import { syncResult } from "../../lib/user-callbacks.ts";
import type { Verdict } from "./error-table.ts";

/** Maximum number of consecutive retries for the "again" action. */
const maxAgain = 5;
/** Maximum time to keep retrying consecutive failures with the "outlast" action. */
const outlastMs = 10_000;

export interface RecoveryOptions {
  backoff: Backoff;
  /** Receives an event for each retry. */
  events: EventLog;
  /** The topic, partition or schema subject that the attempts refer to. */
  topic: string;
  /** Stops the retries when the operation times out or is cancelled, or when the client closes. */
  signal: AbortSignal;
  /** Classifies a failed attempt using the error table. The callback must resolve the "ask" action itself. */
  judge(reason: unknown): Promise<Verdict> | Verdict;
  /** Called for the "locate" action, to discard the cached route. */
  forget?(error: DanubeError): void;
  /** Called before each backoff delay. */
  onRetry?: ((error: DanubeError) => void) | undefined;
}

/**
 * The client's retry loop: runs `attempt` until it succeeds, its failure is final, or `signal` aborts.
 * Rejects with the last failure, a {@link DanubeError}.
 */
export async function recover<T>(attempt: () => Promise<T>, options: RecoveryOptions): Promise<T> {
  const { backoff, events, topic, signal, judge, forget, onRetry } = options;
  let again = 0;
  let outlastingSince: number | undefined;
  let last: DanubeError | undefined;
  for (let failures = 1; ; failures++) {
    try {
      return await attempt();
    } catch (reason) {
      const { error, action } = await judge(reason);
      if (action === "again") {
        again++;
      } else if (action !== "repeat") {
        again = 0;
      }
      outlastingSince = action === "outlast" ? (outlastingSince ?? now()) : undefined;
      const isSpent = again > maxAgain || (outlastingSince !== undefined && now() - outlastingSince >= outlastMs);
      const final = action === "fail" || action === "ask" || isSpent;
      if (final || signal.aborted) {
        // If the signal interrupted this attempt, report the previous failure, which is more informative.
        const cutOff = error.code === "CANCELED" || (signal.aborted && reason === signal.reason);
        throw last && cutOff ? last : error;
      }
      last = error;
      if (action === "locate") {
        forget?.(error);
      }
      const delayMs = waitMs(backoff, failures);
      onRetry?.(error);
      events.emit({ type: "retrying", topic, attempt: failures, delayMs, error });
      await sleep(delayMs, signal);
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
function waitMs(backoff: Backoff, failures: number): number {
  try {
    const ms = syncResult(backoff(failures));
    return Number.isFinite(ms) && ms >= 0 ? ms : 1_000;
  } catch {
    return 1_000;
  }
}
