import { nextMicrotask } from "../../lib/next-microtask.ts";
import type { CallFailure } from "../call-failure.ts";
import type { DialOptions } from "../transport-options.ts";

/** The bytes of a connection, on their way to the other side. Nothing here throws. */
export interface ByteStream {
  /** Takes bytes, also before the connection stands; they may not be changed until `isTaken()`. `false`: no more until `onDrain`. */
  write(bytes: Uint8Array): boolean;
  /** Whether the runtime has read everything that was written: it is on its way, or will never be. */
  isTaken(): boolean;
  /** No more will be written: what was, still goes out. */
  end(): void;
  /** Ends it at once. */
  destroy(): void;
  /** Whether it may keep the process alive. In the beginning it does. */
  ref(on: boolean): void;
}

/** Told what becomes of a {@link ByteStream}. Nothing is told before the dialler has returned. */
export interface ByteStreamListener {
  /** The connection stands; with TLS, the handshake is done. */
  onOpen(): void;
  /** Bytes came. They may be kept. */
  onBytes(chunk: Uint8Array): void;
  /** It takes bytes again. */
  onDrain(): void;
  /** It is over: told once, whatever it ended with. `failure`: it never stood, or broke. */
  onClose(failure: CallFailure | undefined): void;
}

/** For a dialler whose runtime gives it no socket at all: tells so when it has returned. */
export function failedStream(listener: ByteStreamListener, failure: CallFailure): ByteStream {
  nextMicrotask(() => listener.onClose(failure));
  return { write: () => true, isTaken: () => true, end() {}, destroy() {}, ref() {} };
}

/** Opens a connection to a broker's URL (`http://host:port`; `https:` with TLS). */
export type Dial = (url: string, options: DialOptions | undefined, listener: ByteStreamListener) => ByteStream;
