// Emits `NOT_CLOSED` if requests end with open requesters. Workers do not report the end of a request, and the number
// of open requesters proves nothing, because their requests may all be running. However, the timers of a request stop
// when it ends, so each open requester keeps a heartbeat timer.

import type { EventLog } from "../../events.ts";
import { clearTimeout, now, setTimeout } from "../../lib/time.ts";

interface Heartbeat {
  readonly topic: string;
  readonly dueAt: number;
}

/** The interval doubles with each heartbeat, so that a short request is noticed soon and a long one costs little. */
const firstIntervalMs = 20;
/** A requester that outlives this interval is kept on purpose, as in a Durable Object, and is no longer watched. */
const lastIntervalMs = 30_000;
/** Allows for a Durable Object, whose timers wait for its storage operations. */
const toleranceMs = 100;
const leakThreshold = 5;
/** A request that its caller cancels cannot close anything, so one leak per this many closed requesters is normal. */
const closedPerLeak = 10;

// Plain data, shared by all clients, because each request may create its own client.
const pending = new Set<Heartbeat>();
let closedCount = 0;

/** Watches a requester of the current request. Call the returned function when the requester is closed. */
export function watchRequester(topic: string): () => void {
  let heartbeat: Heartbeat;
  let timer: ReturnType<typeof setTimeout>;

  function schedule(intervalMs: number): void {
    heartbeat = { topic, dueAt: now() + intervalMs };
    pending.add(heartbeat);
    timer = setTimeout(() => {
      pending.delete(heartbeat);
      if (intervalMs < lastIntervalMs) {
        schedule(2 * intervalMs);
      }
    }, intervalMs);
  }

  schedule(firstIntervalMs);
  return () => {
    clearTimeout(timer);
    closedCount += pending.delete(heartbeat) ? 1 : 0;
  };
}

/**
 * Notes the overdue heartbeats. Call the returned function after a round trip to a broker: by then, a timer that was
 * merely delayed by a busy isolate has fired.
 */
export function startLeakCheck(events: Pick<EventLog, "warn">): () => void {
  const overdue = [...pending].filter(({ dueAt }) => now() - dueAt >= toleranceMs);
  return () => {
    const missed = overdue.filter((heartbeat) => pending.has(heartbeat));
    if (missed.length < leakThreshold) {
      return;
    }
    if (missed.length * closedPerLeak > closedCount) {
      const problem = `Worker requests ended without closing their requesters of ${missed.at(-1)?.topic}, and each left a reply subscription on the broker`;
      events.warn("NOT_CLOSED", `${problem}; keep one requester in a Durable Object`);
    }
    closedCount = 0;
    for (const heartbeat of missed) {
      pending.delete(heartbeat);
    }
  };
}
