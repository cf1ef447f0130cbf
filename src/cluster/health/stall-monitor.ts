import type { EventLog, Stall } from "../../events.ts";
import { clearInterval, now, setInterval } from "../../lib/time.ts";
import { unrefTimer } from "../../lib/timers.ts";

/**
 * The effect of a condition on `health()`, which docs/reliability.md defines:
 *
 * - `"dead"`: not live, because the client cannot recover by itself.
 * - `"unready"`: not ready, because work gets no response, or a subscription is not being consumed.
 * - `"degraded"`: only listed as a reason.
 * - `"info"`: not listed. Only `explain()` shows it.
 */
export type Level = "dead" | "unready" | "degraded" | "info";

/** Something that currently affects a producer or subscription. */
export interface Condition extends Partial<Stall> {
  readonly level: Level;
  readonly topic: string;
  readonly message: string;
}

/** A condition with a code. It also raises a warning, and appears in `status()` and the metrics. */
export interface StallReport extends Stall {
  readonly level: Exclude<Level, "info">;
}

/** A part of the client that tracks its own progress. */
export interface ConditionSource {
  /**
   * Called every {@link sampleIntervalMs} milliseconds. Returns `false` to stop being sampled until `watch` is called
   * again.
   */
  sample?(): boolean;
  /** Returns the current conditions, with at most one stall per code and topic or partition. Has no side effects. */
  conditions(stuckAfterMs?: number): Condition[];
}

/** The record of a client's conditions. Warnings, `health()`, `status()` and the metrics all read it. */
export interface StallMonitor {
  watch(source: ConditionSource): void;
  unwatch(source: ConditionSource): void;
  /** Warns about the new stalls of a watched source now, instead of at the next sample. */
  check(source: ConditionSource): void;
  /** @param stuckAfterMs The option of `health()`. */
  conditions(stuckAfterMs?: number): Condition[];
  stalls(): Stall[];
  /** Returns the time at which the sampling timer last fired. */
  sampledAt(): number;
  close(): void;
}

export const sampleIntervalMs = 1_000;
/** Time without progress before a stall is reported. It is long enough to tolerate a slow call or a topic move. */
export const stalledAfterMs = 20_000;
/**
 * Maximum number of warnings per sample, since an outage can stall thousands of topics. `status()` still lists every
 * stall.
 */
const maxWarningsPerSample = 10;

export function createStallMonitor(events: Pick<EventLog, "warn">): StallMonitor {
  /** The watched sources, each with the keys of the stalls that it had at its last check. */
  const sources = new Map<ConditionSource, ReadonlySet<string>>();
  let timer: ReturnType<typeof setInterval> | undefined;
  let isClosed = false;
  let sampledAt = Number.NEGATIVE_INFINITY;
  let warnings = 0;

  function sampleAll(): void {
    sampledAt = now();
    warnings = 0;
    for (const source of sources.keys()) {
      if (source.sample?.() === false) {
        unwatch(source);
      } else {
        check(source);
      }
    }
  }

  function check(source: ConditionSource): void {
    const reported = sources.get(source);
    if (!reported) {
      return;
    }
    const stalls = source.conditions().filter(isStall);
    sources.set(source, stalls.length > 0 ? new Set(stalls.map(keyOf)) : noStalls);
    for (const stall of stalls) {
      // Each suspected loss is warned about where it is detected, because several can occur during one stall.
      if (stall.code !== "BACKLOG_SUSPECT" && !reported.has(keyOf(stall)) && warnings++ < maxWarningsPerSample) {
        events.warn(stall.code, stall.message);
      }
    }
  }

  function unwatch(source: ConditionSource): void {
    sources.delete(source);
    if (sources.size === 0) {
      clearInterval(timer);
      timer = undefined;
      warnings = 0;
    }
  }

  const conditions = (stuckAfterMs?: number) =>
    [...sources.keys()].flatMap((source) => source.conditions(stuckAfterMs));

  return {
    watch(source) {
      if (isClosed || sources.has(source)) {
        return;
      }
      sources.set(source, noStalls);
      timer ??= setInterval(sampleAll, sampleIntervalMs);
      unrefTimer(timer);
    },
    unwatch,
    check,
    conditions,
    stalls: () =>
      conditions()
        .filter(isStall)
        .map(({ level: _, ...stall }) => stall),
    sampledAt: () => sampledAt,
    close() {
      isClosed = true;
      [...sources.keys()].forEach(unwatch);
    },
  };
}

const noStalls: ReadonlySet<string> = /* @__PURE__ */ new Set();

function isStall(condition: Condition): condition is StallReport {
  return condition.code !== undefined;
}

function keyOf({ code, topic, partition, causes }: Stall): string {
  return `${code} ${topic} ${partition} ${causes}`;
}
