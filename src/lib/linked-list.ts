/** An item that can be in one list at a time. The links are private to the list. */
export interface LinkedItem<T> {
  older: T | undefined;
  newer: T | undefined;
}

/**
 * An intrusive doubly linked list, in insertion order. Unlike a Set, it does not allocate. It must not be modified
 * during iteration.
 */
export interface LinkedList<T> extends Iterable<T> {
  /** Appends an item, which must not already be in a list. */
  add(item: T): void;
  /** Removes an item. Returns whether it was in the list. */
  delete(item: T): boolean;
  has(item: T): boolean;
  oldest(): T | undefined;
  size(): number;
}

export function createLinkedList<T extends LinkedItem<T>>(): LinkedList<T> {
  let oldest: T | undefined;
  let newest: T | undefined;
  let size = 0;

  const has = (item: T) => item.older !== undefined || oldest === item;

  return {
    has,
    add(item) {
      item.older = newest;
      if (newest) {
        newest.newer = item;
      } else {
        oldest = item;
      }
      newest = item;
      size++;
    },
    delete(item) {
      const { older, newer } = item;
      if (!has(item)) {
        return false;
      }
      if (older) {
        older.newer = newer;
      } else {
        oldest = newer;
      }
      if (newer) {
        newer.older = older;
      } else {
        newest = older;
      }
      item.older = undefined;
      item.newer = undefined;
      size--;
      return true;
    },
    oldest: () => oldest,
    size: () => size,
    *[Symbol.iterator]() {
      for (let item = oldest; item; item = item.newer) {
        yield item;
      }
    },
  };
}
