/** The callbacks for one signal. The set itself is the event listener. */
class Waiting extends Set<() => void> {
  handleEvent(): void {
    for (const work of this) {
      work();
    }
  }
}

const waiting = new WeakMap<AbortSignal, Waiting>();

/**
 * Runs `work` when `signal` aborts, or immediately if it is already aborted. Returns a function that unregisters the
 * callback. All callbacks for a signal share one event listener, because Node 20 prints a memory leak warning if a
 * signal has more than ten listeners.
 */
export function onAbort(signal: AbortSignal | undefined, work: () => void): (() => void) | undefined {
  if (signal?.aborted) {
    work();
  } else if (signal) {
    const all = waiting.get(signal) ?? new Waiting();
    waiting.set(signal, all.add(work));
    signal.addEventListener("abort", all);
    return () => {
      all.delete(work);
      if (all.size === 0) {
        signal.removeEventListener("abort", all);
      }
    };
  }
  return undefined;
}

/** Resolves when one of the signals is aborted. */
export async function untilAborted(...signals: AbortSignal[]): Promise<void> {
  const stops: ((() => void) | undefined)[] = [];
  await new Promise<void>((resolve) => stops.push(...signals.map((signal) => onAbort(signal, resolve))));
  for (const stop of stops) {
    stop?.();
  }
}
