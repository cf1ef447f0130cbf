/** How long a call may take that a handler makes after its signal has aborted, such as a last checkpoint. */
const lastCallMs = 1_000;

/** The limits of a call that is made for a message: it ends with the signal of its handler. */
export function limitsOfCall(
  signal: AbortSignal,
  timeoutMs: number,
): { signal: AbortSignal | undefined; timeoutMs: number } {
  return signal.aborted ? { signal: undefined, timeoutMs: Math.min(timeoutMs, lastCallMs) } : { signal, timeoutMs };
}
