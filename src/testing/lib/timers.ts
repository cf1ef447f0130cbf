import { clearInterval, setInterval } from "../../lib/time.ts";
import { delay, unrefTimer } from "../../lib/timers.ts";

/**
 * The timers of an embedded cluster. They are canceled when the cluster closes, because test runners would otherwise
 * report them as leaks.
 */
export interface Timers {
  /**
   * Runs `callback` after `ms` milliseconds, unless the cluster is closed by then. Returns a function that cancels the
   * timer.
   */
  schedule(ms: number, callback: () => void): () => void;
  close(): void;
}

export function createTimers(): Timers {
  const pending = new Set<() => void>();
  let closed = false;

  return {
    schedule(ms, callback) {
      if (closed) {
        return () => {};
      }
      const clear = delay(() => {
        pending.delete(cancel);
        callback();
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

const checkIntervalMs = 500;
let hasWarned = false;

/**
 * Warns if `setImmediate` is faked. The client and the brokers always use the real timers, but connections on Deno and
 * Bun stall if the global `setImmediate` is faked. Returns a function that stops the periodic check.
 */
export function watchTimers(): () => void {
  const runtime = ["Deno", "Bun"].find((name) => name in globalThis);
  if (!runtime) {
    return () => {};
  }
  const timer = setInterval(() => {
    if (!hasWarned && "clock" in Object(Reflect.get(globalThis, "setImmediate"))) {
      hasWarned = true;
      console.warn(
        `danube: setImmediate is faked, which stalls connections on ${runtime}; fake only specific timers, for example vi.useFakeTimers({ toFake: ["setTimeout", "setInterval", "Date"] })`,
      );
    }
  }, checkIntervalMs);
  // This timer must not keep the process alive if a test forgets to close its broker.
  unrefTimer(timer);
  return () => clearInterval(timer);
}
