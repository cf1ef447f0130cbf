import { expireAfter } from "../../lib/timeout.ts";
import type { MessageStream, StreamListener } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";

/** Read-ahead limit in bytes. Matches the stream window of our HTTP/2 implementation. */
const aheadBytes = 1 << 20;

/** Callbacks through which a promise-based transport delivers a stream. */
export interface StreamReading {
  /** Aborts when the stream is canceled. */
  readonly signal: AbortSignal;
  onOpen(): void;
  /** Delivers a message. If the read-ahead limit is reached, returns a promise to await before reading more. */
  onMessage(message: Uint8Array): Promise<void> | undefined;
}

/** A message stream that the transport can terminate with a failure. */
export interface PromisedStream extends MessageStream {
  /** Fails the stream, unless it has already ended. */
  fail(failure: CallFailure): void;
}

/**
 * Creates a stream that is driven by `read`. The promise that `read` returns must resolve when the stream ends, or
 * reject with a {@link CallFailure}.
 */
export function promisedStream(
  url: string,
  timeoutMs: number | undefined,
  listener: StreamListener,
  read: (reading: StreamReading) => Promise<void>,
): PromisedStream {
  const ended = new AbortController();
  let over = false;
  let untaken = 0;
  let goOn: (() => void) | undefined;

  const stopWaiting =
    timeoutMs === undefined
      ? () => {}
      : expireAfter(() => fail(new CallFailure("deadline", `the stream from ${url} timed out`)), timeoutMs);

  /** Marks the stream as finished and returns whether it was still open. */
  function finish(): boolean {
    const first = !over;
    over = true;
    stopWaiting();
    return first;
  }

  function cancel(): void {
    finish();
    ended.abort();
    goOn?.();
  }

  function fail(failure: CallFailure): void {
    if (!over) {
      cancel();
      listener.onFailure(failure);
    }
  }

  read({
    signal: ended.signal,
    onOpen() {
      if (!over) {
        listener.onOpen();
      }
    },
    onMessage(message) {
      if (over) {
        return undefined;
      }
      untaken += message.length;
      listener.onMessage(message);
      return untaken < aheadBytes || over
        ? undefined
        : new Promise((resolve) => {
            goOn = resolve;
          });
    },
  }).then(
    () => finish() && listener.onEnd(),
    (reason) => finish() && listener.onFailure(reason),
  );
  return {
    taken(bytes) {
      untaken -= bytes;
      if (untaken < aheadBytes) {
        goOn?.();
      }
    },
    cancel,
    fail,
  };
}
