/** The timeout for a call that a handler makes after its signal has aborted, such as a final checkpoint. */
const finalCallTimeoutMs = 1_000;

/** Returns the signal and timeout for a call made on behalf of a handler. */
export function handlerCallLimits(
  signal: AbortSignal,
  timeoutMs: number,
): { signal: AbortSignal | undefined; timeoutMs: number } {
  return signal.aborted
    ? { signal: undefined, timeoutMs: Math.min(timeoutMs, finalCallTimeoutMs) }
    : { signal, timeoutMs };
}
