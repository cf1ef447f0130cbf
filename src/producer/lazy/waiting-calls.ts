import type { DanubeError } from "../../errors.ts";
import { onAbort } from "../../lib/abort.ts";
import { expireAfter } from "../../lib/timeout.ts";
import { sendAbortedError } from "../pipeline/queue-entry.ts";

export interface WaitLimits {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** Calls that are waiting for one result. They resume in the order in which they were made. */
export interface WaitingCalls<T> {
  /** Resolves with the result. Rejects with the shared failure, or when this call times out or is aborted. */
  wait(limits: WaitLimits): Promise<T>;
  resolveAll(result: T): void;
  rejectAll(error: () => unknown): void;
}

export interface WaitingCallsOptions {
  timeoutError(timeoutMs: number): DanubeError;
  /** Called when the last call has stopped waiting. */
  onEmpty(): void;
}

interface WaitingCall<T> {
  resolve(result: T): void;
  reject(error: unknown): void;
}

export function createWaitingCalls<T>({ timeoutError, onEmpty }: WaitingCallsOptions): WaitingCalls<T> {
  const calls = new Set<WaitingCall<T>>();

  function wait({ timeoutMs, signal }: WaitLimits): Promise<T> {
    return new Promise((resolve, reject) => {
      const call: WaitingCall<T> = {
        resolve(result) {
          resolve(result);
          remove();
        },
        reject(error) {
          reject(error);
          remove();
        },
      };
      calls.add(call);
      const cancelTimer = expireAfter(() => call.reject(timeoutError(timeoutMs)), timeoutMs);
      const stopListening = signal && onAbort(signal, () => call.reject(sendAbortedError(signal)));

      function remove(): void {
        cancelTimer();
        stopListening?.();
        calls.delete(call);
        if (calls.size === 0) {
          onEmpty();
        }
      }
    });
  }

  return {
    wait,
    resolveAll(result) {
      for (const call of [...calls]) {
        call.resolve(result);
      }
    },
    rejectAll(error) {
      for (const call of [...calls]) {
        call.reject(error());
      }
    },
  };
}
