import { clearTimeout, setTimeout } from "./time.ts";
export interface InTurnOptions<C> {
  /** Time in milliseconds to wait for a candidate before also trying the next one, unless the candidate fails first. */
  patienceMs: number;
  /** Whether a slow candidate is known to be alive. If so, the wait is extended by another `patienceMs`. */
  isBusy?(candidate: C): boolean;
  /** Whether the failure is final, because the other candidates would fail in the same way. */
  isFinal(reason: unknown): boolean;
}

/**
 * Tries candidates in order, with hedging: the first success wins, and slower attempts keep running but are ignored.
 * Rejects immediately if a failure is final (see `isFinal`). If all candidates fail, rejects with an `AggregateError`
 * that lists the failures in candidate order.
 */
export function inTurn<C, T>(
  candidates: readonly C[],
  attempt: (candidate: C) => Promise<T>,
  options: InTurnOptions<C>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const failures: unknown[] = [];
    let next = 0;
    let failed = 0;
    let timer: ReturnType<typeof setTimeout> | undefined;

    function losePatience(candidate: C): void {
      const look = () => (options.isBusy?.(candidate) ? losePatience(candidate) : tryNext());
      timer = setTimeout(look, options.patienceMs);
    }

    function tryNext(): void {
      clearTimeout(timer);
      const index = next++;
      if (index >= candidates.length) {
        return;
      }
      const candidate = candidates[index] as C;
      if (next < candidates.length) {
        losePatience(candidate);
      }
      attempt(candidate).then(
        (result) => {
          clearTimeout(timer);
          next = candidates.length;
          resolve(result);
        },
        (reason) => {
          failures[index] = reason;
          failed++;
          if (options.isFinal(reason)) {
            clearTimeout(timer);
            next = candidates.length;
            reject(reason);
          } else if (failed === candidates.length) {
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
