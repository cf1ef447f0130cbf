import { onAbort } from "./abort.ts";
import { clearInterval, clearTimeout, setInterval, setTimeout } from "./time.ts";

/** The maximum timer delay in milliseconds (about 25 days). A longer delay would fire immediately. */
export const maxTimerMs = 0x7fff_ffff;

/** Resolves after `ms` milliseconds, or as soon as `signal` is aborted; never rejects. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    // deno-lint-ignore prefer-const -- if the signal is already aborted, `done` runs before the assignment
    let stopListening: (() => void) | undefined;
    const done = () => {
      clearTimeout(timer);
      stopListening?.();
      resolve();
    };
    const timer = setTimeout(done, Math.min(maxTimerMs, ms));
    stopListening = onAbort(signal, done);
  });
}

/** Runs `callback` after `ms` milliseconds, without keeping the process alive. Returns a cancel function. */
export function delay(callback: () => void, ms: number): () => void {
  const timer = setTimeout(callback, ms);
  unrefTimer(timer);
  return () => clearTimeout(timer);
}

const { Deno } = globalThis as { Deno?: { unrefTimer?(id: number): void } };

/** Lets the process exit while this timer is pending. Browsers and Workers have no such call. */
export function unrefTimer(timer: number | { unref?(): unknown }): void {
  if (typeof timer === "number") {
    // Deno before 2.8 returns timer IDs, as browsers do.
    Deno?.unrefTimer?.(timer);
  } else {
    timer.unref?.();
  }
}

/** Runs cleanup callbacks periodically, with one shared timer that does not keep the process alive. */
export interface Sweeper {
  /** Registers a callback that runs on every sweep until it returns `true`. It must not throw. Ignores duplicates. */
  add(callback: () => boolean): void;
  /** Stops sweeping, and ignores later calls to `add`. */
  close(): void;
}

export function createSweeper(intervalMs: number): Sweeper {
  const callbacks = new Set<() => boolean>();
  let timer: ReturnType<typeof setInterval> | undefined;
  let closed = false;

  function sweep(): void {
    for (const callback of callbacks) {
      if (callback()) {
        callbacks.delete(callback);
      }
    }
    if (callbacks.size === 0) {
      stop();
    }
  }

  function stop(): void {
    clearInterval(timer);
    timer = undefined;
  }

  return {
    add(callback) {
      if (closed) {
        return;
      }
      callbacks.add(callback);
      if (timer === undefined) {
        timer = setInterval(sweep, intervalMs);
        unrefTimer(timer);
      }
    },
    close() {
      closed = true;
      callbacks.clear();
      stop();
    },
  };
}
