import { clearInterval, setInterval } from "./time.ts";
import { unrefTimer } from "./unref-timer.ts";

/** Runs cleanup callbacks periodically, with one shared timer that does not keep the process alive. */
export interface Sweeper {
  /** Registers a callback that runs on every sweep until it returns `true`. It must not throw. Ignores duplicates. */
  add(visit: () => boolean): void;
  /** Stops sweeping, and ignores later calls to `add`. */
  close(): void;
}

export function createSweeper(everyMs: number): Sweeper {
  const visits = new Set<() => boolean>();
  let timer: ReturnType<typeof setInterval> | undefined;
  let closed = false;

  function sweep(): void {
    for (const visit of visits) {
      if (visit()) {
        visits.delete(visit);
      }
    }
    if (visits.size === 0) {
      stop();
    }
  }

  function stop(): void {
    clearInterval(timer);
    timer = undefined;
  }

  return {
    add(visit) {
      if (closed) {
        return;
      }
      visits.add(visit);
      if (timer === undefined) {
        timer = setInterval(sweep, everyMs);
        unrefTimer(timer);
      }
    },
    close() {
      closed = true;
      visits.clear();
      stop();
    },
  };
}
