import { vi } from "vitest";
// The client loads these on demand. That is real I/O, which virtual time would not wait for.
import "../../../src/transport/connect/translate.ts";
import { loadConsumer } from "../../../src/consumer/load-consumer.ts";

await loadConsumer();

export interface VirtualTime {
  /** Advances the clock by `ms`, flushing microtasks between timers. */
  advance(ms: number): Promise<void>;
  /**
   * Advances the clock until `promise` settles, and throws if it takes longer than `limitMs`. `onTimer` is called at
   * the start and after each timer, before microtasks are flushed.
   */
  until<T>(promise: Promise<T>, limitMs: number, onTimer?: () => void): Promise<T>;
  /** Flushes pending microtasks. */
  settle(): Promise<void>;
  /** Sets a timer that {@link VirtualTime.timers} does not count. */
  later(work: () => void, ms: number): void;
  /** Number of pending timers. */
  timers(): number;
}

/**
 * Runs timers and dates on a virtual clock. Vitest's `advanceTimersByTimeAsync` waits a real millisecond per timer;
 * this takes microseconds. `setImmediate` stays real. Restore the clock with `vi.useRealTimers()`.
 */
export function virtualTime(): VirtualTime {
  vi.useFakeTimers({
    toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "Date", "performance"],
    now: 1_000_000,
  });
  let own = 0;
  const settle = () => new Promise<void>((resolve) => setImmediate(resolve));

  async function pass(ms: number, enough: () => boolean, onTimer = () => {}): Promise<void> {
    let over = false;
    const end = setTimeout(() => (over = true), ms);
    onTimer();
    await settle();
    while (!over && !enough()) {
      vi.advanceTimersToNextTimer();
      onTimer();
      await settle();
    }
    clearTimeout(end);
  }

  return {
    settle,
    advance: (ms) => pass(ms, () => false),
    async until(promise, limitMs, onTimer) {
      let done = false;
      const ended = () => {
        done = true;
      };
      promise.then(ended, ended);
      await pass(limitMs, () => done, onTimer);
      if (!done) {
        throw new Error(`not settled after ${limitMs} ms`);
      }
      return promise;
    },
    later(work, ms) {
      own++;
      setTimeout(() => {
        own--;
        work();
      }, ms);
    },
    timers: () => vi.getTimerCount() - own,
  };
}
