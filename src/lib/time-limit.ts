import { expireAfter } from "./expiry.ts";
import { onAbort } from "./on-abort.ts";

/** A timeout for one operation. */
export interface TimeLimit {
  /** Aborts when the timeout expires, when a signal passed to `timeLimit` aborts, or when `end()` is called. */
  readonly signal: AbortSignal;
  /** Whether the timeout expired before `end()` was called. */
  isOver(): boolean;
  /** Clears the timer and aborts any remaining work. Must be called when the operation completes or fails. */
  end(): void;
}

export function timeLimit(ms: number, ...others: (AbortSignal | undefined)[]): TimeLimit {
  const own = new AbortController();
  const abort = () => own.abort();
  let over = false;
  // Avoid AbortSignal.any, which in Node 24 leaks memory for as long as any of its source signals is alive.
  const stops = others.map((signal) => onAbort(signal, abort));
  stops.push(
    expireAfter(ms, () => {
      over = true;
      abort();
    }),
  );
  return {
    signal: own.signal,
    isOver: () => over,
    end() {
      for (const stop of stops) {
        stop?.();
      }
      abort();
    },
  };
}
