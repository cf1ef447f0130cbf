import { healthCheck } from "../../gen/danube/danube_api_wire.ts";
import type { EventLog } from "../events.ts";
import { delay } from "../lib/sleep.ts";
import { now } from "../lib/time.ts";
import type { BrokerClient } from "./broker-client.ts";
import { directTarget } from "./connection-pool.ts";
import type { Seeds } from "./seeds.ts";

/** Tells people when no broker answers: what is tried waits for that to pass, and says nothing before its time is over. */
export interface OutageWatch {
  /** Something is tried for so many milliseconds, or, with 0, without an end. Gives a function to call once, when it is over. */
  trying(timeoutMs: number): () => void;
  /** A broker gives no sign of life while messages wait for it, which no call has failed by yet: the seeds are asked for one. */
  doubt(): void;
}

/** A seed is silent that has not answered for so long. Failovers of a second are nothing to tell. */
const silentMs = 1_000;
const lookMs = 250;
/** As long as an attempt may take by default: then calls fail, and are tried again. */
const doubtMs = 10_000;

export function createOutageWatch(
  { urls, silence, ask }: Seeds,
  brokers: BrokerClient,
  events: EventLog,
  sendTimeoutMs: number,
): OutageWatch {
  const { asked } = silence;
  let running = 0;
  let longestMs = 0;
  let wasSilent = false;
  let doubting = false;
  let stop: () => void;

  function watch(): void {
    stop = delay(look, lookMs);
  }

  function look(): void {
    const time = now();
    const isLate = (url: string) => time - (asked.get(url)?.since ?? time) >= silentMs;
    const isSilent = urls.some(isLate) && urls.every((url) => asked.get(url)?.failure || isLate(url));
    // Twice: where this process was held up, timers run before what has come from brokers is read.
    if (isSilent && wasSilent && !silence.told) {
      silence.told = true;
      const forMs = longestMs ? ` for up to ${longestMs / 1_000} s` : "";
      events.warn("NO_BROKER_ANSWERS", `no broker answers: ${urls.map(whyNot).join("; ")}. Calls go on trying${forMs}`);
    }
    wasSilent = isSilent;
    watch();
  }

  function whyNot(url: string): string {
    const isCalled = brokers.status().some((one) => one.url === url && one.callsInFlight > 0);
    return asked.get(url)?.failure ?? `${url} ${isCalled ? "says nothing" : "is not called yet: there is no token"}`;
  }

  function trying(timeoutMs: number): () => void {
    longestMs = Math.max(longestMs, timeoutMs);
    if (running++ === 0) {
      watch();
    }
    return () => {
      if (--running === 0) {
        stop();
        longestMs = 0;
        // No call waits for an answer any more.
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
  };
}
