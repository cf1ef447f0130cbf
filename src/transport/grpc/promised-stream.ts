import { expireAfter } from "../../lib/expiry.ts";
import type { MessageStream, StreamListener } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";

/** So many bytes are read before the reader has taken them, as over HTTP/2 of our own. */
const aheadBytes = 1 << 20;

/** What a stream is read with: for transports that work by promises. */
export interface StreamReading {
  /** Ends what is under way: the caller has given it up. */
  readonly signal: AbortSignal;
  onOpen(): void;
  /** A message came. What it gives is to be awaited before more is read; nothing where there is room for more. */
  onMessage(message: Uint8Array): Promise<void> | undefined;
}

/** A stream that its caller can end. */
export interface PromisedStream extends MessageStream {
  /** Ends it with that, if it goes on. */
  fail(failure: CallFailure): void;
}

/** A stream that `read` reads to its end. `read` rejects with a {@link CallFailure} when it ends otherwise. */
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
      : expireAfter(timeoutMs, () => fail(new CallFailure("deadline", `${url} did not end the stream in time`)));

  /** Whether it went on until now. */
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
