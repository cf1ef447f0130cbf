import { createBufferPool } from "../../lib/buffer-pool.ts";

/** The size of the buffer that a connection reuses for every read. */
export const readBufferBytes = 65_536;
/** Maximum size of a chunk that is copied into a shared slab, in bytes. */
const maxPooledBytes = 1_024;
/** Pool for small chunks. Buffers are never returned to the pool, because readers may retain them. */
const pool = createBufferPool(8_192, 0);

/**
 * Copies the first `length` bytes out of a read buffer. For a small chunk, allocating a separate buffer would cost more
 * than all other processing of a SendMessage response.
 */
export function copyChunk(buffer: Uint8Array, length: number): Uint8Array {
  if (length > maxPooledBytes) {
    // Buffer.prototype.slice does not copy.
    return Uint8Array.prototype.slice.call(buffer, 0, length);
  }
  const copy = pool.allocate(length).bytes;
  copy.set(buffer.subarray(0, length));
  return copy;
}
