import { vi } from "vitest";
// The client loads these on demand. That is real I/O, which virtual time would not wait for.
import "../../../src/transport/connect/translate.ts";
import { loadConsumer } from "../../../src/consumer/load-consumer.ts";

await loadConsumer();

export interface VirtualTime {
  /** Lets so many milliseconds pass. Everything that waits for nothing but promises runs between two timers. */
  advance(ms: number): Promise<void>;
  /**
   * Lets time pass until `promise` has settled, at most so many milliseconds; throws when it has not. `onTimer` is called at the
   * beginning and after each timer, before what waits for promises goes on.
   */
  until<T>(promise: Promise<T>, limitMs: number, onTimer?: () => void): Promise<T>;
  /** Lets everything run that waits for nothing but promises. */
  settle(): Promise<void>;
  /** A timer of the test's own, which {@link VirtualTime.timers} does not count. */
  later(work: () => void, ms: number): void;
  /** Timers that are set. */
  timers(): number;
}

/**
 * Timers and dates on a clock of their own. What vitest does for it, `advanceTimersByTimeAsync`, waits a real millisecond
 * for every timer; this takes microseconds. `setImmediate` stays real. End it with `vi.useRealTimers()`.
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
