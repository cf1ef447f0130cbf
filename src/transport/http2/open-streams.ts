/** The open streams of a connection, by ID. */
export interface OpenStreams<S> {
  add(stream: S): void;
  get(id: number): S | undefined;
  delete(id: number): void;
  size(): number;
  /** Returns all streams, oldest first. */
  toArray(): S[];
  clear(): void;
}

/**
 * Creates a stream table backed by an array. Stream IDs are sequential and most streams are short-lived, so the low
 * bits of an ID select the slot.
 *
 * A `Map` would be slower. With frequent insertions and deletions, it keeps replacing its backing table, and each old
 * table references the next. Once the garbage collector promotes one table to the old generation, the entries of all
 * later tables are retained too. In V8, this overhead is a third to a half of the processing time per message.
 */
export function createOpenStreams<S extends { readonly id: number }>(): OpenStreams<S> {
  let slots = emptySlots<S>(64);
  // Streams that were still open when their slot was reused.
  const overflow = new Map<number, S>();
  let size = 0;

  const slotOf = (id: number) => (id >> 1) & (slots.length - 1);

  function put(stream: S): void {
    const slot = slotOf(stream.id);
    const occupant = slots[slot];
    if (occupant) {
      overflow.set(occupant.id, occupant);
    }
    slots[slot] = stream;
  }

  function toArray(): S[] {
    return [...overflow.values(), ...slots.filter((stream) => stream !== undefined)].sort((a, b) => a.id - b.id);
  }

  return {
    add(stream) {
      if (size === slots.length >> 1) {
        const streams = toArray();
        slots = emptySlots(slots.length * 2);
        overflow.clear();
        streams.forEach(put);
      }
      put(stream);
      size++;
    },
    get(id) {
      const stream = slots[slotOf(id)];
      return stream?.id === id ? stream : overflow.get(id);
    },
    delete(id) {
      const slot = slotOf(id);
      if (slots[slot]?.id === id) {
        slots[slot] = undefined;
        size--;
      } else if (overflow.delete(id)) {
        size--;
      }
    },
    size: () => size,
    toArray,
    clear() {
      slots = emptySlots(64);
      overflow.clear();
      size = 0;
    },
  };
}

function emptySlots<S>(length: number): (S | undefined)[] {
  return new Array<S | undefined>(length).fill(undefined);
}
