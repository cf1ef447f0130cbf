import { clearInterval, now, setInterval } from "../../lib/time.ts";
import { sleep, unrefTimer } from "../../lib/timers.ts";

/** A consumer with an open stream that needs periodic checks. */
interface MonitoredConsumer {
  /** Called several times per second. Performs no I/O itself. */
  tick(): void;
  /** Runs a health check against the broker. */
  check(): Promise<void>;
}

const tickMs = 250;
const checkIntervalMs = 1_000;
const maxCallsPerSecond = 50;
const monitors = new WeakMap<object, StreamMonitor>();

export function monitorOf(client: object): StreamMonitor {
  const monitor = monitors.get(client) ?? new StreamMonitor();
  monitors.set(client, monitor);
  return monitor;
}

/**
 * Monitors a client's subscriptions with a single timer and a fixed limit on calls per second, which the polls of its
 * standbys share. With up to 50 consumers, each is checked once per second, so a topic move is detected within two
 * seconds.
 */
class StreamMonitor {
  readonly #consumers = new Map<MonitoredConsumer, { dueAt: number }>();
  #timer: ReturnType<typeof setInterval> | undefined;
  #nextPollAt = 0;
  /** The calls that standbys have made since the latest tick. */
  #pollCalls = 0;

  add(consumer: MonitoredConsumer): void {
    this.#consumers.set(consumer, { dueAt: now() + checkIntervalMs });
    if (this.#timer === undefined) {
      this.#pollCalls = 0;
      this.#timer = setInterval(() => this.#tick(now()), tickMs);
    }
    // Open streams, and sessions waiting for one, already keep the process alive.
    unrefTimer(this.#timer);
  }

  delete(consumer: MonitoredConsumer): void {
    if (this.#consumers.delete(consumer) && this.#consumers.size === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
  }

  /** Spaces the polls of standbys. They get what the health checks leave of the limit, and at least half of it. */
  async waitForTurn(calls: number, signal: AbortSignal): Promise<void> {
    const callsPerSecond = maxCallsPerSecond - Math.min(this.#consumers.size, maxCallsPerSecond / 2);
    const waitMs = this.#nextPollAt - now();
    this.#nextPollAt = Math.max(this.#nextPollAt, now()) + (1_000 * calls) / callsPerSecond;
    if (waitMs > 0) {
      await sleep(waitMs, signal);
    }
    this.#pollCalls += calls;
  }

  #tick(currentTime: number): void {
    let remainingChecks = Math.ceil((maxCallsPerSecond * tickMs) / 1_000) - this.#pollCalls;
    this.#pollCalls = 0;
    // Least recently checked first: each consumer moves to the end of the map when it is checked.
    for (const [consumer, schedule] of [...this.#consumers]) {
      consumer.tick();
      if (remainingChecks > 0 && currentTime >= schedule.dueAt && this.#consumers.delete(consumer)) {
        remainingChecks--;
        schedule.dueAt = Number.POSITIVE_INFINITY;
        this.#consumers.set(consumer, schedule);
        void consumer.check().finally(() => (schedule.dueAt = currentTime + checkIntervalMs));
      }
    }
  }
}
