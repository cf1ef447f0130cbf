import { DanubeError } from "../../errors.ts";

/** What is used of it. */
declare const WebSocketPair: new () => { 0: { readonly readyState: number } };

/**
 * Gives a function that tells whether it is called in the request that this is called in. Throws outside of one.
 *
 * Workers do not tell which request they serve (`AsyncLocalStorage` wants node:). But I/O belongs to its request, and to touch it in
 * another one throws. Of what can be made without doing any, measured in workerd 1.20260730 with compatibility dates from 2021 to 2026:
 * streams, responses and timers may be looked at by any request; an `AbortSignal` throws, but later versions of workerd make a plain
 * value of it (see its docs on AbortSignal's internals); a WebSocket without a connection throws, also when its request has ended, cannot
 * be made outside of one, and is at home in every request of its Durable Object, whose context is one. It takes 4 µs to make,
 * 0.1 µs to look at, and 8 µs where that throws.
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
    const message = "a Worker has no I/O outside of a request: create producers and send inside one";
    throw new DanubeError("UNAVAILABLE", message, { cause, retryable: false, outcome: "not-sent" });
  }
}
