import { unlessAborted } from "./abort.ts";

/** Runs calls with the same key sequentially. If `signal` aborts while a call waits, its `work` starts immediately. */
export type KeyedLock = <T>(key: string, signal: AbortSignal, work: () => Promise<T>) => Promise<T>;

export function createKeyedLock(): KeyedLock {
  const last = new Map<string, Promise<void>>();
  return async (key, signal, work) => {
    const before = last.get(key);
    let end = () => {};
    const own = new Promise<void>((resolve) => {
      end = resolve;
    });
    const all = before ? before.then(() => own) : own;
    last.set(key, all);
    try {
      if (before) {
        await unlessAborted(before, signal).catch(() => {});
      }
      return await work();
    } finally {
      end();
      if (last.get(key) === all) {
        last.delete(key);
      }
    }
  };
}
