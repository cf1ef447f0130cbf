import type { MessageStream, StreamListener } from "../broker-transport.ts";
import type { CallFailure } from "../call-failure.ts";

/** Read-ahead limit in bytes. Matches the stream window of our HTTP/2 implementation. */
const maxReadAheadBytes = 1 << 20;

/** Callbacks through which a promise-based transport delivers a stream. */
export interface StreamSink {
  /** Aborts when the stream is canceled. */
  readonly signal: AbortSignal;
  onOpen(): void;
  /** Delivers a message. If the read-ahead limit is reached, returns a promise to await before reading more. */
  onMessage(message: Uint8Array): Promise<void> | undefined;
}

/** A message stream that the transport can terminate with a failure. */
export interface AsyncMessageStream extends MessageStream {
  /** Fails the stream, unless it has already ended. */
  fail(failure: CallFailure): void;
}

/**
 * Creates a stream that is driven by `read`. The promise that `read` returns must resolve when the stream ends, or
 * reject with a {@link CallFailure}.
 */
export function createAsyncStream(
  listener: StreamListener,
  read: (sink: StreamSink) => Promise<void>,
): AsyncMessageStream {
  const controller = new AbortController();
  let isFinished = false;
  let unreadBytes = 0;
  let resume: (() => void) | undefined;

  /** Marks the stream as finished and returns whether it was still open. */
  function finish(): boolean {
    const wasOpen = !isFinished;
    isFinished = true;
    return wasOpen;
  }

  function cancel(): void {
    finish();
    controller.abort();
    resume?.();
  }

  function fail(failure: CallFailure): void {
    if (!isFinished) {
      cancel();
      listener.onFailure(failure);
    }
  }

  read({
    signal: controller.signal,
    onOpen() {
      if (!isFinished) {
        listener.onOpen();
      }
    },
    onMessage(message) {
      if (isFinished) {
        return undefined;
      }
      unreadBytes += message.length;
      listener.onMessage(message);
      return unreadBytes < maxReadAheadBytes || isFinished
        ? undefined
        : new Promise((resolve) => {
            resume = resolve;
          });
    },
  }).then(
    () => finish() && listener.onEnd(),
    (reason) => finish() && listener.onFailure(reason),
  );
  return {
    release(bytes) {
      unreadBytes -= bytes;
      if (unreadBytes < maxReadAheadBytes) {
        resume?.();
      }
    },
    cancel,
    fail,
  };
}
