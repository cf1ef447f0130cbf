/** A FIFO queue that supports removing any item. */
export interface Queue<T> {
  push(item: T): void;
  /** Removes and returns the oldest item, or returns `undefined` if the queue is empty. */
  shift(): T | undefined;
  /** Removes an item, which must be in the queue. */
  remove(item: T): void;
  size(): number;
  /** Returns the items, oldest first. */
  toArray(): T[];
}

/** Creates a queue backed by an array that is compacted when half of it is unused, so operations are amortized O(1). */
export function createQueue<T extends object>(): Queue<T> {
  let items: (T | undefined)[] = [];
  let head = 0;
  // Removed items that are still in the array. Allocated lazily, because removal is rare.
  let removed: Set<T> | undefined;

  function compact(): void {
    const unusedSlots = head + (removed?.size ?? 0);
    if (unusedSlots > 32 && unusedSlots * 2 > items.length) {
      items = items.slice(head);
      if (removed) {
        items = items.filter((item) => !removed?.has(item as T));
      }
      head = 0;
      removed = undefined;
    }
  }

  return {
    push: (item) => {
      items.push(item);
    },
    shift() {
      while (head < items.length) {
        const item = items[head] as T;
        items[head++] = undefined;
        if (!removed?.delete(item)) {
          compact();
          return item;
        }
      }
      return undefined;
    },
    remove(item) {
      removed ??= new Set();
      removed.add(item);
      compact();
    },
    size: () => items.length - head - (removed?.size ?? 0),
    toArray: () => (items.slice(head) as T[]).filter((item) => !removed?.has(item)),
  };
}
