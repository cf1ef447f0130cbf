import { DanubeError } from "../../errors.ts";

/** The subset of the Workers global that is used here. */
declare const WebSocketPair: new () => { 0: { readonly readyState: number } };

/**
 * Captures the current request. The returned function reports whether it is called in that same request. Throws if
 * called outside a request.
 *
 * Workers do not expose the current request (`AsyncLocalStorage` requires Node compatibility). However, an I/O object
 * belongs to the request that created it, and throws when another request accesses it. These objects can be created
 * without I/O, as measured in workerd 1.20260730 with compatibility dates from 2021 to 2026:
 *
 * - Streams, responses and timers can be inspected by any request.
 * - An `AbortSignal` throws, but later workerd versions turn it into a plain value (see the workerd docs on AbortSignal
 *   internals).
 * - An unconnected WebSocket throws, even after its request has ended, and cannot be created outside a request. All
 *   requests to a Durable Object share one context and can access it. It takes 4 µs to create, and 0.1 µs to check, or
 *   8 µs if the check throws.
 */
export function thisRequest(): () => boolean {
  const probe = makeProbe();
  return () => {
    try {
      return probe.readyState >= 0;
    } catch {
      return false;
    }
  };
}

function makeProbe() {
  try {
    return new WebSocketPair()[0];
  } catch (cause) {
    const message = "cannot perform I/O outside a request in a Worker; create producers and send in a request handler";
    throw new DanubeError("UNAVAILABLE", message, { cause, retryable: false, outcome: "not-sent" });
  }
}
