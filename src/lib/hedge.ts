import { clearTimeout, setTimeout } from "./time.ts";
export interface HedgeOptions<C> {
  /** Time in milliseconds to wait for a candidate before also trying the next one, unless the candidate fails first. */
  hedgeDelayMs: number;
  /** Whether a slow candidate is known to be alive. If so, the wait is extended by another `hedgeDelayMs`. */
  isBusy?(candidate: C): boolean;
  /** Whether the failure is final, because the other candidates would fail in the same way. */
  isFinal(reason: unknown): boolean;
}

/**
 * Tries candidates in order, with hedging: the first success wins, and slower attempts keep running but are ignored.
 * Rejects immediately if a failure is final (see `isFinal`). If all candidates fail, rejects with an `AggregateError`
 * that lists the failures in candidate order.
 */
export function hedge<C, T>(
  candidates: readonly C[],
  attempt: (candidate: C) => Promise<T>,
  options: HedgeOptions<C>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const failures: unknown[] = [];
    let nextIndex = 0;
    let failureCount = 0;
    let timer: ReturnType<typeof setTimeout> | undefined;

    function scheduleNext(candidate: C): void {
      const onTimeout = () => (options.isBusy?.(candidate) ? scheduleNext(candidate) : tryNext());
      timer = setTimeout(onTimeout, options.hedgeDelayMs);
    }

    function tryNext(): void {
      clearTimeout(timer);
      const index = nextIndex++;
      if (index >= candidates.length) {
        return;
      }
      const candidate = candidates[index] as C;
      if (nextIndex < candidates.length) {
        scheduleNext(candidate);
      }
      attempt(candidate).then(
        (result) => {
          clearTimeout(timer);
          nextIndex = candidates.length;
          resolve(result);
        },
        (reason) => {
          failures[index] = reason;
          failureCount++;
          if (options.isFinal(reason)) {
            clearTimeout(timer);
            nextIndex = candidates.length;
            reject(reason);
          } else if (failureCount === candidates.length) {
            reject(new AggregateError(failures, "all attempts failed"));
          } else {
            tryNext();
          }
        },
      );
    }

    tryNext();
  });
}
