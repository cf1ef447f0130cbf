import { healthCheck } from "../../../gen/danube/danube_api_wire.ts";
import type { EventLog } from "../../events.ts";
import { now } from "../../lib/time.ts";
import { delay } from "../../lib/timers.ts";
import type { BrokerClient } from "../connections/broker-client.ts";
import { directTarget } from "../connections/connection-pool.ts";
import type { Seeds } from "../routing/seed-selector.ts";

/**
 * Emits a warning when no broker responds. Without the warning, operations would retry silently until they time out.
 */
export interface OutageWatch {
  /**
   * Registers a running operation. A `timeoutMs` of 0 means that the operation has no timeout. Call the returned
   * function once, when the operation ends.
   */
  trying(timeoutMs: number): () => void;
  /** Probes the seeds. Called when messages are waiting for an unresponsive broker, but no call has failed yet. */
  doubt(): void;
  /** Stops the timer, even if a probe or an operation has not ended yet. */
  close(): void;
}

/** Time without a response after which a seed counts as unresponsive. Shorter failovers do not need a warning. */
const silentMs = 1_000;
const lookMs = 250;
/** Timeout of a probe, in milliseconds. Equal to the default value of the `attemptTimeoutMs` option. */
const doubtMs = 10_000;

export function createOutageWatch(
  { urls, silence, ask }: Seeds,
  brokers: BrokerClient,
  events: EventLog,
  sendTimeoutMs: number,
): OutageWatch {
  const { asked } = silence;
  const createdAt = now();
  let running = 0;
  let longestMs = 0;
  let wasSilent = false;
  let doubting = false;
  let isClosed = false;
  let stop: (() => void) | undefined;

  function watch(): void {
    // `close` can cancel only the latest timer, so there must never be a second one.
    stop?.();
    stop = isClosed || running === 0 ? undefined : delay(look, lookMs);
  }

  /** Ignores the queries of earlier Worker requests, which may have ended before their responses arrived. */
  function unanswered(url: string): { since: number; failure?: string | undefined } | undefined {
    const queries = asked.get(url);
    return queries && queries.latestAt >= createdAt ? queries : undefined;
  }

  function look(): void {
    const time = now();
    const isLate = (url: string) => time - Math.max(createdAt, unanswered(url)?.since ?? time) >= silentMs;
    const hasFailed = (url: string) => unanswered(url)?.failure;
    const isSilent =
      urls.some(isLate) &&
      urls.every((url) => hasFailed(url) || isLate(url)) &&
      // A response that is merely late may be queued behind the client's own traffic, on any connection of the link.
      (urls.every(hasFailed) || !brokers.isTransferring());
    // Require two consecutive checks, because timers fire before pending responses are read if the event loop was
    // blocked.
    if (isSilent && wasSilent && !silence.told) {
      silence.told = true;
      const forMs = longestMs ? ` for up to ${longestMs / 1_000} s` : "";
      events.warn("NO_BROKER_ANSWERS", `no broker is responding: ${urls.map(whyNot).join("; ")}; retrying${forMs}`);
    }
    wasSilent = isSilent;
    watch();
  }

  function whyNot(url: string): string {
    const isCalled = brokers.status().some((one) => one.url === url && one.callsInFlight > 0);
    return (
      asked.get(url)?.failure ?? `${url} ${isCalled ? "has not responded" : "not contacted yet (waiting for a token)"}`
    );
  }

  function trying(timeoutMs: number): () => void {
    longestMs = Math.max(longestMs, timeoutMs);
    if (running++ === 0) {
      watch();
    }
    return () => {
      if (--running === 0) {
        stop?.();
        longestMs = 0;
        // No call is waiting for a response any more.
        asked.clear();
      }
    };
  }

  return {
    trying,
    doubt() {
      if (!doubting) {
        doubting = true;
        const end = trying(sendTimeoutMs);
        const over = () => {
          doubting = false;
          end();
        };
        ask((url) => brokers.unary(directTarget(url), healthCheck, {}, { timeoutMs: doubtMs })).then(over, over);
      }
    },
    close() {
      isClosed = true;
      stop?.();
    },
  };
}
