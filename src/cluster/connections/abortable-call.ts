import { onAbort } from "../../lib/abort.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import type { BrokerCall } from "./broker-call.ts";

/**
 * Wraps a callback-based call in a promise. `createCall` creates the call from the promise's callbacks. When `signal`
 * aborts, the call is canceled and the promise rejects with a `CallFailure` of kind `"aborted"`.
 */
export function runAbortable<T>(
  signal: AbortSignal | undefined,
  createCall: (
    resolve: (response: T) => void,
    reject: (reason: unknown) => void,
  ) => Pick<BrokerCall<never>, "begin" | "cancel">,
): Promise<T> {
  let stopListening: (() => void) | undefined;
  const settled = new Promise<T>((resolve, reject) => {
    const call = createCall(resolve, reject);
    stopListening = onAbort(signal, () => {
      call.cancel();
      reject(new CallFailure("aborted", "the call was aborted"));
    });
    if (!signal?.aborted) {
      call.begin();
    }
  });
  return settled.finally(stopListening);
}
