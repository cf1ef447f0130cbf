import { vi } from "vitest";
// The client loads these on demand. That is real I/O, which virtual time would not wait for.
import "../../src/transport/connect/translate.ts";
import { loadConsumer } from "../../src/consumer/load-consumer.ts";

await loadConsumer();

export interface VirtualTime {
  /** Advances the clock by `ms`, flushing microtasks between timers. */
  advance(ms: number): Promise<void>;
  /** Flushes pending microtasks. */
  settle(): Promise<void>;
  /** Number of pending timers. */
  timers(): number;
}

/**
 * Installs Vitest's fake timers, for tests of single modules and heap measurements. Vitest's `advanceTimersByTimeAsync`
 * waits a real millisecond per timer; `advance` takes microseconds. `setImmediate` stays real. Restore the clock with
 * `vi.useRealTimers()`.
 */
export function virtualTime(): VirtualTime {
  vi.useFakeTimers({
    toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "Date", "performance"],
    now: 1_000_000,
  });
  const settle = () => new Promise<void>((resolve) => setImmediate(resolve));

  async function advance(ms: number): Promise<void> {
    let hasElapsed = false;
    setTimeout(() => (hasElapsed = true), ms);
    await settle();
    while (!hasElapsed) {
      vi.advanceTimersToNextTimer();
      await settle();
    }
  }

  return { advance, settle, timers: vi.getTimerCount };
}
