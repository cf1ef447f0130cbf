/** A view into a shared slab. */
export interface PooledBuffer {
  readonly bytes: Uint8Array;
  readonly slab: Slab;
  /** End offset in the slab. */
  readonly end: number;
}

interface Slab {
  readonly memory: ArrayBuffer;
  /** Views into the slab. The first `taken` are allocated; the rest are left from earlier use and may be reused. */
  readonly buffers: PooledBuffer[];
  taken: number;
  /** Number of allocated views that have not been freed. */
  needed: number;
}

/**
 * A slab allocator for small buffers. Allocating an ArrayBuffer costs more than filling it, and garbage collection
 * depends more on buffer memory than on buffer count, so slabs are reused. Views of the same position and length are
 * also reused, because creating one costs JavaScriptCore more than filling it.
 */
export interface BufferPool {
  /** Allocates `length` bytes. They are not zeroed. */
  place(length: number): PooledBuffer;
  /** Frees a buffer, which must not be used afterwards. Call it at most once. Unfreed slabs are garbage-collected. */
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
