import { DanubeError } from "../../errors.ts";

/** The subset of the Workers global that is used here. */
declare const WebSocketPair: new () => { 0: { readonly readyState: number } };

/**
 * Captures the current request, and returns a function that checks whether the captured request is the current one.
 * Throws if called outside a request.
 *
 * Workers do not expose the current request (`AsyncLocalStorage` requires Node compatibility). However, an I/O object
 * belongs to the request that created it, and throws when another request accesses it. The following objects can be
 * created without I/O, and were tested in workerd 1.20260730 with compatibility dates from 2021 to 2026:
 *
 * - Streams, responses and timers are unsuitable, because any request can inspect them.
 * - An `AbortSignal` throws when another request accesses it, but no longer does in later workerd versions (see the
 *   workerd docs on AbortSignal internals).
 * - An unconnected WebSocket throws when another request accesses it, even after its own request has ended. It cannot
 *   be created outside a request. All requests to a Durable Object share one context and can access the WebSocket.
 *   Creating it takes 4 µs. A check takes 0.1 µs, or 8 µs if the check throws.
 */
export function captureRequest(): () => boolean {
  const probe = createProbe();
  return () => {
    try {
      return probe.readyState >= 0;
    } catch {
      return false;
    }
  };
}

function createProbe() {
  try {
    return new WebSocketPair()[0];
  } catch (cause) {
    const message = "cannot perform I/O outside a request in a Worker; create producers and send in a request handler";
    throw new DanubeError("UNAVAILABLE", message, { cause, retryable: false, outcome: "not-sent" });
  }
}
