import { unlessAborted } from "./abort.ts";

/**
 * Runs calls with the same key sequentially. If `signal` aborts while a call waits, its `operation` starts immediately.
 */
export type KeyedLock = <T>(key: string, signal: AbortSignal | undefined, operation: () => Promise<T>) => Promise<T>;

export function createKeyedLock(): KeyedLock {
  const tails = new Map<string, Promise<void>>();
  return async (key, signal, operation) => {
    const previous = tails.get(key);
    let release = () => {};
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    const tail = previous ? previous.then(() => released) : released;
    tails.set(key, tail);
    try {
      if (previous) {
        await unlessAborted(previous, signal).catch(() => {});
      }
      return await operation();
    } finally {
      release();
      // An aborted call can end before the calls ahead of it.
      void tail.then(() => tails.get(key) === tail && tails.delete(key));
    }
  };
}
