import { onAbort } from "../../lib/abort.ts";
import type { WaitUntil } from "../../lib/event-loop.ts";
import { expireAfter } from "../../lib/timeout.ts";
import { sleep } from "../../lib/timers.ts";
import { CallFailure } from "../../transport/call-failure.ts";

// A workaround for `canceled-creation-orphans-topic`. A broker creates a topic with several metadata writes, and stops
// between two of them if the call is reset or its deadline expires. The topic then exists, but no broker serves it.

/** The deadline that the broker receives. Longer than a leader election, which delays metadata writes. */
const brokerDeadlineMs = 30_000;
/** How long a closing client waits for the calls. */
const closeTimeoutMs = 5_000;

/** Starts a call, and calls `onSending` when the request may reach the broker. */
type StartCall<T> = (limits: { timeoutMs: number; signal: AbortSignal }, onSending: () => void) => Promise<T>;

/** The calls that are not canceled once they have been sent. */
export interface UninterruptedCalls {
  /**
   * Runs a call that `signal` cancels only until it is sent. After `timeoutMs`, the promise rejects and the call
   * continues.
   */
  run<T>(url: string, limits: { timeoutMs: number; signal?: AbortSignal | undefined }, start: StartCall<T>): Promise<T>;
  /** Makes `finish`, and a Worker, also wait for a sequence of calls. */
  keepOpenUntil(task: Promise<unknown>): void;
  /** Waits for the calls in flight, for a few seconds at most. Returns a promise only if there are any. */
  finish(timeoutMs?: number): Promise<void> | undefined;
  /** Cancels the calls in flight. */
  close(): void;
}

export function createUninterruptedCalls(waitUntil?: WaitUntil): UninterruptedCalls {
  const inFlight = new Map<AbortController, Promise<unknown>>();
  return {
    run: (url, { timeoutMs, signal }, start) =>
      new Promise((resolve, reject) => {
        const controller = new AbortController();
        let isSent = false;
        const cancelUnsent = () => isSent || controller.abort();
        const stopListening = onAbort(signal, cancelUnsent);
        const stopTimer = expireAfter(() => {
          reject(new CallFailure("deadline", `${url} did not respond in time`));
          cancelUnsent();
        }, timeoutMs);
        const limits = { timeoutMs: Math.max(timeoutMs, brokerDeadlineMs), signal: controller.signal };
        const call = start(limits, () => (isSent = true))
          .then(resolve, reject)
          .finally(() => {
            inFlight.delete(controller);
            stopListening?.();
            stopTimer();
          });
        inFlight.set(controller, call);
        waitUntil?.(call);
      }),
    keepOpenUntil(task) {
      const key = new AbortController();
      const settled = Promise.allSettled([task]).then(() => inFlight.delete(key));
      inFlight.set(key, settled);
      waitUntil?.(settled);
    },
    finish(timeoutMs = closeTimeoutMs) {
      if (inFlight.size === 0 || timeoutMs === 0) {
        return undefined;
      }
      const finished = new AbortController();
      void Promise.all(inFlight.values()).then(() => finished.abort());
      return sleep(Math.min(closeTimeoutMs, timeoutMs), finished.signal);
    },
    close() {
      for (const controller of inFlight.keys()) {
        controller.abort();
      }
    },
  };
}
