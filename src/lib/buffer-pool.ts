/** A view into a shared slab. */
export interface PooledBuffer {
  readonly bytes: Uint8Array;
  readonly slab: Slab;
  /** End offset in the slab. */
  readonly end: number;
}

interface Slab {
  readonly memory: ArrayBuffer;
  /** Views into the slab. The first `taken` views have been allocated. The remaining views are kept for reuse. */
  readonly buffers: PooledBuffer[];
  taken: number;
  /** Number of allocated views that have not been freed. */
  needed: number;
}

/**
 * A slab allocator for small buffers. Slabs are reused, because allocating an ArrayBuffer costs more than filling it,
 * and because garbage collection cost depends more on the total size of buffers than on their number. Views with the
 * same position and length are also reused, because in JavaScriptCore creating a view costs more than filling it.
 */
export interface BufferPool {
  /** Allocates `length` bytes. They are not zeroed. */
  place(length: number): PooledBuffer;
  /**
   * Returns a buffer to the pool. A buffer must be freed at most once, and must not be used afterwards. If a buffer is
   * never freed, its slab is garbage-collected instead of reused.
   */
  free(buffer: PooledBuffer): void;
}

/** Creates a buffer pool that keeps at most `maxSpare` unused slabs. */
export function createBufferPool(slabBytes: number, maxSpare: number): BufferPool {
  const spare: Slab[] = [];
  let current: Slab | undefined;
  let used = 0;

  return {
    place(length) {
      if (!current || used + length > slabBytes) {
        current = spare.pop() ?? { memory: new ArrayBuffer(slabBytes), buffers: [], taken: 0, needed: 0 };
        used = 0;
      }
      const slab = current;
      const start = used;
      used += length;
      let buffer = slab.buffers[slab.taken];
      if (buffer?.end !== used || buffer.bytes.length !== length) {
        buffer = { bytes: new Uint8Array(slab.memory, start, length), slab, end: used };
        slab.buffers[slab.taken] = buffer;
      }
      slab.taken++;
      slab.needed++;
      return buffer;
    },
    free({ slab }) {
      slab.needed--;
      if (slab.needed !== 0) {
        return;
      }
      slab.taken = 0;
      if (slab === current) {
        used = 0;
      } else if (spare.length < maxSpare) {
        spare.push(slab);
      }
    },
  };
}
