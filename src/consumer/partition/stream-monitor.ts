import { clearInterval, now, setInterval } from "../../lib/time.ts";
import { unrefTimer } from "../../lib/unref-timer.ts";

/** A consumer with an open stream, which has to be looked after. */
interface Monitored {
  /** Called several times a second; makes no calls by itself. */
  tick(): void;
  /** Asks the broker how it is. */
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
 * Looks after the subscriptions of a client: one timer for all, and so many calls a second, however many there are. With up to fifty consumers
 * each is checked once a second, so that a topic that moved is found within two.
 */
class StreamMonitor {
  readonly #all = new Map<Monitored, { dueAt: number }>();
  #timer: ReturnType<typeof setInterval> | undefined;

  add(one: Monitored): void {
    this.#all.set(one, { dueAt: now() + checkEveryMs });
    this.#timer ??= setInterval(() => this.#tick(now()), tickMs);
    // The open streams keep the process, and so does a session that waits for one.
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
    // Those that have waited the longest come first: each goes to the end when it was checked.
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
