/**
 * Reuses large buffers of any size. V8 counts their memory as external, so a new buffer for each message would make it
 * collect the whole heap every few hundred messages.
 */
export interface BufferCache {
  /** Allocates `length` bytes. They are not zeroed. */
  allocate(length: number): Uint8Array;
  /** Returns an allocated buffer. It must be freed at most once, and must not be used afterwards. */
  free(bytes: Uint8Array): void;
  /** Discards the spare buffers. */
  clear(): void;
}

/** A reused buffer is at most this many times as large as requested, because queue limits count the requested size. */
const maxOversize = 1.25;

/** Creates a cache that keeps the most recently freed buffers, up to `maxSpareBytes` in total. */
export function createBufferCache(maxSpareBytes: number): BufferCache {
  let spare: ArrayBufferLike[] = [];
  let spareBytes = 0;

  function take(index: number): ArrayBufferLike {
    const [memory] = spare.splice(index, 1) as [ArrayBufferLike];
    spareBytes -= memory.byteLength;
    return memory;
  }

  return {
    allocate(length) {
      const index = spare.findLastIndex(({ byteLength }) => byteLength >= length && byteLength <= maxOversize * length);
      return new Uint8Array(index < 0 ? new ArrayBuffer(length) : take(index), 0, length);
    },
    free({ buffer }) {
      spare.push(buffer);
      spareBytes += buffer.byteLength;
      while (spareBytes > maxSpareBytes) {
        take(0);
      }
    },
    clear() {
      spare = [];
      spareBytes = 0;
    },
  };
}
