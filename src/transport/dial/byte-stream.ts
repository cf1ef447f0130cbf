import { nextMicrotask } from "../../lib/event-loop.ts";
import type { CallFailure } from "../call-failure.ts";
import type { DialOptions } from "../transport-options.ts";

/** The writable side of a connection. No method throws. */
export interface ByteStream {
  /**
   * Writes bytes. Can be called before the connection is open. The bytes must not be modified until `isFlushed()` is
   * true. Returns `false` if the caller should wait for `onDrain`.
   */
  write(bytes: Uint8Array): boolean;
  /** Whether the runtime has sent or discarded all written buffers, so that they can be reused. */
  isFlushed(): boolean;
  /** Closes the writable side after pending writes are flushed. */
  end(): void;
  /** Closes the connection immediately. */
  destroy(): void;
  /** Sets whether the connection keeps the process alive, which it does by default. */
  ref(shouldRef: boolean): void;
}

/** Receives the events of a {@link ByteStream}. No method is called before the {@link Dial} function returns. */
export interface ByteStreamListener {
  /** Called when the connection is open and the TLS handshake, if any, is complete. */
  onOpen(): void;
  /** Called with received bytes, which the listener may retain. */
  onBytes(chunk: Uint8Array): void;
  /** Called when writing can resume. */
  onDrain(): void;
  /**
   * Called exactly once, when the connection closes. `failure` is set if the connection could not be opened or was
   * lost.
   */
  onClose(failure: CallFailure | undefined): void;
}

/** Returns a stream that reports `failure` asynchronously. Used if the runtime cannot create a socket. */
export function failedStream(listener: ByteStreamListener, failure: CallFailure): ByteStream {
  nextMicrotask(() => listener.onClose(failure));
  return { write: () => true, isFlushed: () => true, end() {}, destroy() {}, ref() {} };
}

/** Opens a connection to a broker URL (`http://host:port`, or `https:` for TLS). */
export type Dial = (url: string, options: DialOptions | undefined, listener: ByteStreamListener) => ByteStream;
