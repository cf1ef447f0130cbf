import { concat } from "../../lib/concat.ts";
import { readUint32, writeUint32 } from "../../lib/uint32.ts";
import { prefixBytes } from "../broker-transport.ts";

/** A message as gRPC has it on the wire: not compressed, behind its length. */
export function prefixed(message: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(prefixBytes + message.length);
  writeUint32(bytes, 1, message.length);
  bytes.set(message, prefixBytes);
  return bytes;
}

/** Told what a body has in it. May throw. */
export interface MessageListener {
  /** A message begins: its first byte, and the length of what follows its prefix. */
  onPrefix?(flag: number, length: number): void;
  /** All of a message came. It is behind its prefix, and may be a part of what was pushed. Left out: nothing is kept. */
  onMessage?(message: Uint8Array): void;
}

/** Finds gRPC's messages, each behind five bytes with its length, in a body that comes in pieces. */
export interface MessageSplitter {
  /** More of the body. */
  push(piece: Uint8Array): void;
  /** Whether what came ends with the end of a message. */
  isWhole(): boolean;
}

export function createMessageSplitter(listener: MessageListener): MessageSplitter {
  return new Splitter(listener);
}

/** A class, because programs may have thousands of streams open: its methods are made once. */
class Splitter implements MessageSplitter {
  readonly #listener: MessageListener;
  // The message that has not come to its end: what there is of it, how much that is, and how long it will be (0: not known yet).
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
        // It came in pieces.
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
