import { concat, readUint32, writeUint32 } from "../../lib/bytes.ts";
import { prefixBytes } from "../broker-transport.ts";

/** Frames a message for gRPC: uncompressed and length-prefixed. */
export function prefixed(message: Uint8Array): Uint8Array {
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
  push(piece: Uint8Array): void;
  /** Whether the data so far ends at a message boundary. */
  isWhole(): boolean;
}

export function createMessageSplitter(listener: MessageListener): MessageSplitter {
  return new Splitter(listener);
}

/** Implements {@link MessageSplitter} as a class, so that thousands of open streams share one set of methods. */
class Splitter implements MessageSplitter {
  readonly #listener: MessageListener;
  // The incomplete message: its chunks, their total size, and its expected length (0 if not yet known).
  #parts: Uint8Array[] = [];
  #held = 0;
  #length = 0;

  constructor(listener: MessageListener) {
    this.#listener = listener;
  }

  push(piece: Uint8Array): void {
    const listener = this.#listener;
    for (let at = 0; at < piece.length; ) {
      if (this.#held === 0 && piece.length - at >= prefixBytes) {
        this.#readPrefix(piece, at);
      }
      const part = piece.subarray(at, at + (this.#length || prefixBytes) - this.#held);
      at += part.length;
      this.#held += part.length;
      if (listener.onMessage || this.#length === 0) {
        this.#parts.push(part);
      }
      if (this.#length === 0 && this.#held === prefixBytes) {
        // The prefix was split across chunks.
        this.#parts = [concat(this.#parts)];
        this.#readPrefix(this.#parts[0] as Uint8Array, 0);
      }
      if (this.#held === this.#length) {
        const message = this.#parts.length === 1 ? (this.#parts[0] as Uint8Array) : concat(this.#parts);
        this.#parts = [];
        this.#held = 0;
        this.#length = 0;
        listener.onMessage?.(message);
      }
    }
  }

  isWhole(): boolean {
    return this.#held === 0;
  }

  #readPrefix(bytes: Uint8Array, at: number): void {
    const announced = readUint32(bytes, at + 1);
    this.#listener.onPrefix?.(bytes[at] as number, announced);
    this.#length = prefixBytes + announced;
  }
}
