/** A view into a shared slab. */
export interface PooledBuffer {
  readonly bytes: Uint8Array;
  readonly slab: Slab;
  /** End offset in the slab. */
  readonly end: number;
}

interface Slab {
  readonly memory: ArrayBuffer;
  /**
   * Views into the slab. The first `allocatedCount` views have been allocated. The remaining views are kept for reuse.
   */
  readonly buffers: PooledBuffer[];
  allocatedCount: number;
  /** Number of allocated views that have not been freed. */
  liveCount: number;
}

/**
 * A slab allocator for small buffers. Slabs are reused, because allocating an ArrayBuffer costs more than filling it,
 * and because garbage collection cost depends more on the total size of buffers than on their number. Views with the
 * same position and length are also reused, because in JavaScriptCore creating a view costs more than filling it.
 */
export interface BufferPool {
  /** Allocates `length` bytes. They are not zeroed. */
  allocate(length: number): PooledBuffer;
  /**
   * Returns a buffer to the pool. A buffer must be freed at most once, and must not be used afterwards. If a buffer is
   * never freed, its slab is garbage-collected instead of reused.
   */
  free(buffer: PooledBuffer): void;
}

/** Creates a buffer pool that keeps at most `maxSpare` unused slabs. */
export function createBufferPool(slabBytes: number, maxSpare: number): BufferPool {
  const spareSlabs: Slab[] = [];
  let current: Slab | undefined;
  let usedBytes = 0;

  return {
    allocate(length) {
      if (!current || usedBytes + length > slabBytes) {
        current = spareSlabs.pop() ?? {
          memory: new ArrayBuffer(slabBytes),
          buffers: [],
          allocatedCount: 0,
          liveCount: 0,
        };
        usedBytes = 0;
      }
      const slab = current;
      const start = usedBytes;
      usedBytes += length;
      let buffer = slab.buffers[slab.allocatedCount];
      if (buffer?.end !== usedBytes || buffer.bytes.length !== length) {
        buffer = { bytes: new Uint8Array(slab.memory, start, length), slab, end: usedBytes };
        slab.buffers[slab.allocatedCount] = buffer;
      }
      slab.allocatedCount++;
      slab.liveCount++;
      return buffer;
    },
    free({ slab }) {
      slab.liveCount--;
      if (slab.liveCount !== 0) {
        return;
      }
      slab.allocatedCount = 0;
      if (slab === current) {
        usedBytes = 0;
      } else if (spareSlabs.length < maxSpare) {
        spareSlabs.push(slab);
      }
    },
  };
}
