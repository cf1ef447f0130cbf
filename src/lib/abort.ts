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

/** Returns a promise that settles like `promise`, but rejects with the abort reason if `signal` aborts first. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (!signal) {
    return promise;
  }
  return new Promise<T>((resolve, reject) => {
    promise.then(resolve, reject).finally(onAbort(signal, () => reject(signal.reason)));
  });
}

/**
 * A lazily allocated abort signal. An `AbortSignal` costs 0.5 KiB, and thousands of instances may be idle for hours, so
 * the signal exists only while a caller uses it.
 */
export class EndSignal {
  #isOver = false;
  #controller: AbortController | undefined;
  #users = 0;

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Runs `work` with a signal that `end()` aborts. The signal is valid only until `work` settles. */
  async during<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    this.#controller ??= new AbortController();
    if (this.#isOver) {
      this.#controller.abort();
    }
    this.#users++;
    try {
      return await work(this.#controller.signal);
    } finally {
      if (--this.#users === 0) {
        this.#controller = undefined;
      }
    }
  }

  end(): void {
    this.#isOver = true;
    this.#controller?.abort();
  }
}
