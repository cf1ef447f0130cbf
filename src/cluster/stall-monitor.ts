import type { EventLog, Stall } from "../events.ts";
import { clearInterval, now, setInterval } from "../lib/time.ts";
import { unrefTimer } from "../lib/unref-timer.ts";

/**
 * A stall and its effect on `health()`. The level `"degraded"` only adds a reason to the health report. It is used for
 * stalls that neither a restart nor less traffic would resolve.
 */
export interface StallReport extends Stall {
  readonly level: "dead" | "unready" | "degraded";
}

/** A producer or subscription that tracks its own progress. */
export interface ProgressSource {
  /**
   * Called every {@link sampleMs} milliseconds. Returns `false` to stop being sampled until `watch` is called again.
   */
  sample?(): boolean;
  /** Returns the current stalls, at most one per stall code. Has no side effects. */
  stalls(): StallReport[];
}

/** Collects the stalls that warnings, `health()`, `status()` and metrics report. */
export interface StallMonitor {
  watch(source: ProgressSource): void;
  unwatch(source: ProgressSource): void;
  current(): StallReport[];
  /** Returns the time at which the sampling timer last fired. */
  sampledAt(): number;
  close(): void;
}

export const sampleMs = 1_000;
/** Time without progress before a stall is reported. It is long enough to tolerate a slow call or a topic move. */
export const stalledAfterMs = 20_000;
/**
 * Maximum number of warnings per sample, since an outage can stall thousands of topics. `status()` still lists every
 * stall.
 */
const maxWarningsPerSample = 10;

export function createStallMonitor(events: Pick<EventLog, "warn">): StallMonitor {
  /** The watched sources, each with the stall codes that it reported at the last sample. */
  const sources = new Map<ProgressSource, readonly string[]>();
  let timer: ReturnType<typeof setInterval> | undefined;
  let isClosed = false;
  let sampledAt = Number.NEGATIVE_INFINITY;

  function sampleAll(): void {
    sampledAt = now();
    const begun: Stall[] = [];
    for (const [source, reported] of sources) {
      if (source.sample?.() === false) {
        unwatch(source);
        continue;
      }
      const stalls = source.stalls();
      begun.push(...stalls.filter(({ code }) => !reported.includes(code)));
      sources.set(
        source,
        stalls.map(({ code }) => code),
      );
    }
    for (const { code, message } of begun.slice(0, maxWarningsPerSample)) {
      events.warn(code, message);
    }
  }

  function unwatch(source: ProgressSource): void {
    sources.delete(source);
    if (sources.size === 0) {
      clearInterval(timer);
      timer = undefined;
    }
  }

  return {
    watch(source) {
      if (isClosed) {
        return;
      }
      sources.set(source, []);
      timer ??= setInterval(sampleAll, sampleMs);
      unrefTimer(timer);
    },
    unwatch,
    current: () => [...sources.keys()].flatMap((source) => source.stalls()),
    sampledAt: () => sampledAt,
    close() {
      isClosed = true;
      [...sources.keys()].forEach(unwatch);
    },
  };
}
