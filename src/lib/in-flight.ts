import { createQueue, type Queue } from "./queue.ts";

/**
 * Which items run sequentially: all of them (`"partition"`), those with the same key (`"key"`), or none (`"none"`).
 * Items without a key are treated as having the same key.
 */
export type InFlightOrder = "partition" | "key" | "none";

/** The state that an {@link InFlightWindow} stores on each item. */
export interface InFlightItem {
  /** The queue that the item is waiting in. Private to the window. */
  waitsIn?: Queue<object> | undefined;
}

export interface InFlightWindowOptions<T> {
  order: InFlightOrder;
  /** Maximum number of concurrent items. */
  maxInFlight: number;
  keyOf(item: T): string | undefined;
  /** Starts an item. {@link InFlightWindow.done} must be called for it later, asynchronously. */
  start(item: T): void;
}

/** Starts items in order, with limited concurrency. */
export interface InFlightWindow<T> {
  add(item: T): void;
  /** Marks a started item as complete. */
  done(item: T): void;
  /** Removes an item that has not started. Returns whether it was still waiting. */
  remove(item: T): boolean;
  /** Returns the items that have not started, in no particular order. */
  waiting(): T[];
}

export function createInFlightWindow<T extends InFlightItem>({
  order,
  maxInFlight,
  keyOf,
  start,
}: InFlightWindowOptions<T>): InFlightWindow<T> {
  const limit = order === "partition" ? 1 : maxInFlight;
  // Maps each key that has a runnable or in-flight item to the items waiting behind that item.
  const busy = order === "key" ? new Map<string, Queue<T>>() : undefined;
  const runnable = createQueue<T>();
  let inFlight = 0;

  function wait(item: T, queue: Queue<T>): void {
    queue.push(item);
    item.waitsIn = queue;
  }

  function pump(): void {
    while (inFlight < limit) {
      const item = runnable.shift();
      if (item === undefined) {
        return;
      }
      item.waitsIn = undefined;
      inFlight++;
      start(item);
    }
  }

  /** Makes the next item with the same key runnable. */
  function next(item: T): void {
    const strand = keyOf(item) ?? "";
    const follower = busy?.get(strand)?.shift();
    if (follower === undefined) {
      busy?.delete(strand);
    } else {
      wait(follower, runnable);
    }
  }

  return {
    add(item) {
      const strand = keyOf(item) ?? "";
      const others = busy?.get(strand);
      if (others) {
        wait(item, others);
        return;
      }
      busy?.set(strand, createQueue());
      wait(item, runnable);
      pump();
    },
    done(item) {
      inFlight--;
      next(item);
      pump();
    },
    remove(item) {
      const queue = item.waitsIn;
      if (!queue) {
        return false;
      }
      item.waitsIn = undefined;
      queue.remove(item);
      if (queue === runnable) {
        next(item);
      }
      return true;
    },
    waiting: () => [runnable, ...(busy?.values() ?? [])].flatMap((queue) => queue.toArray()),
  };
}
