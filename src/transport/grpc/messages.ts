import { concat, readUint32, writeUint32 } from "../../lib/bytes.ts";
import { prefixBytes } from "../broker-transport.ts";

/** Frames a message for gRPC: uncompressed and length-prefixed. */
export function frameMessage(message: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(prefixBytes + message.length);
  writeUint32(bytes, 1, message.length);
  bytes.set(message, prefixBytes);
  return bytes;
}

/** Receives the gRPC messages of a body. Its methods may throw. */
export interface MessageListener {
  /** Called at the start of a message, with its flag byte and its length excluding the prefix. */
  onPrefix?(flag: number, length: number): void;
  /**
   * Called with a complete message, including its prefix. The message may be a view into a pushed chunk. If this method
   * is omitted, messages are not buffered.
   */
  onMessage?(message: Uint8Array): void;
}

/** Splits a chunked body into length-prefixed gRPC messages. */
export interface MessageSplitter {
  /** Consumes a chunk of the body. */
  push(chunk: Uint8Array): void;
  /** Whether the data so far ends at a message boundary. */
  isAtBoundary(): boolean;
}

export function createMessageSplitter(listener: MessageListener): MessageSplitter {
  return new Splitter(listener);
}

/** Implements {@link MessageSplitter} as a class, so that thousands of open streams share one set of methods. */
class Splitter implements MessageSplitter {
  readonly #listener: MessageListener;
  // The incomplete message: its chunks, their total size, and its expected length (0 if not yet known).
  #parts: Uint8Array[] = [];
  #bufferedBytes = 0;
  #length = 0;

  constructor(listener: MessageListener) {
    this.#listener = listener;
  }

  push(chunk: Uint8Array): void {
    const listener = this.#listener;
    for (let offset = 0; offset < chunk.length;) {
      if (this.#bufferedBytes === 0 && chunk.length - offset >= prefixBytes) {
        this.#readPrefix(chunk, offset);
      }
      const part = chunk.subarray(offset, offset + (this.#length || prefixBytes) - this.#bufferedBytes);
      offset += part.length;
      this.#bufferedBytes += part.length;
      if (listener.onMessage || this.#length === 0) {
        this.#parts.push(part);
      }
      if (this.#length === 0 && this.#bufferedBytes === prefixBytes) {
        // The prefix was split across chunks.
        this.#parts = [concat(this.#parts)];
        this.#readPrefix(this.#parts[0] as Uint8Array, 0);
      }
      if (this.#bufferedBytes === this.#length) {
        const message = this.#parts.length === 1 ? (this.#parts[0] as Uint8Array) : concat(this.#parts);
        this.#parts = [];
        this.#bufferedBytes = 0;
        this.#length = 0;
        listener.onMessage?.(message);
      }
    }
  }

  isAtBoundary(): boolean {
    return this.#bufferedBytes === 0;
  }

  #readPrefix(bytes: Uint8Array, offset: number): void {
    const messageLength = readUint32(bytes, offset + 1);
    this.#listener.onPrefix?.(bytes[offset] as number, messageLength);
    this.#length = prefixBytes + messageLength;
  }
}
