import { delay } from "../lib/sleep.ts";

/**
 * The timers of an embedded cluster. They are cancelled when the cluster closes, because test runners would otherwise
 * report them as leaks.
 */
export interface Timers {
  /**
   * Runs `work` after `ms` milliseconds, unless the cluster is closed by then. Returns a function that cancels the
   * timer.
   */
  after(ms: number, work: () => void): () => void;
  close(): void;
}

export function createTimers(): Timers {
  const pending = new Set<() => void>();
  let closed = false;

  return {
    after(ms, work) {
      if (closed) {
        return () => {};
      }
      const clear = delay(() => {
        pending.delete(cancel);
        work();
      }, ms);
      function cancel(): void {
        pending.delete(cancel);
        clear();
      }
      pending.add(cancel);
      return cancel;
    },
    close() {
      closed = true;
      for (const cancel of pending) {
        cancel();
      }
    },
  };
}
