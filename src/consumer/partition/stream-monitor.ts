import { clearInterval, now, setInterval } from "../../lib/time.ts";
import { unrefTimer } from "../../lib/timers.ts";

/** A consumer with an open stream that needs periodic checks. */
interface Monitored {
  /** Called several times per second. Performs no I/O itself. */
  tick(): void;
  /** Runs a health check against the broker. */
  check(): Promise<void>;
}

const tickMs = 250;
const checkEveryMs = 1_000;
const maxChecksPerSecond = 50;
const monitors = new WeakMap<object, StreamMonitor>();

export function monitorOf(client: object): StreamMonitor {
  const monitor = monitors.get(client) ?? new StreamMonitor();
  monitors.set(client, monitor);
  return monitor;
}

/**
 * Monitors a client's subscriptions with a single timer and a fixed limit on checks per second. With up to 50
 * consumers, each is checked once per second, so a topic move is detected within two seconds.
 */
class StreamMonitor {
  readonly #all = new Map<Monitored, { dueAt: number }>();
  #timer: ReturnType<typeof setInterval> | undefined;

  add(one: Monitored): void {
    this.#all.set(one, { dueAt: now() + checkEveryMs });
    this.#timer ??= setInterval(() => this.#tick(now()), tickMs);
    // Open streams, and sessions waiting for one, already keep the process alive.
    unrefTimer(this.#timer);
  }

  delete(one: Monitored): void {
    if (this.#all.delete(one) && this.#all.size === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
  }

  #tick(at: number): void {
    let checks = Math.ceil((maxChecksPerSecond * tickMs) / 1_000);
    // Least recently checked first: each consumer moves to the end of the map when it is checked.
    for (const [one, next] of [...this.#all]) {
      one.tick();
      if (checks > 0 && at >= next.dueAt && this.#all.delete(one)) {
        checks--;
        next.dueAt = Number.POSITIVE_INFINITY;
        this.#all.set(one, next);
        void one.check().finally(() => (next.dueAt = at + checkEveryMs));
      }
    }
  }
}
