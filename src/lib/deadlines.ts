import { createEventLoopRef } from "./event-loop.ts";
import { createLinkedList, type LinkedItem, type LinkedList } from "./linked-list.ts";
import { clearTimeout, now, setTimeout } from "./time.ts";
import { graceMs } from "./timeout.ts";
import { maxTimerMs } from "./timers.ts";

/** An item with a deadline, measured with the monotonic clock in `time.ts`. */
export interface DeadlineItem<T> extends LinkedItem<T> {
  readonly deadline: number;
}

/** Tracks the deadlines of items, each of which belongs to one group. */
export interface Deadlines<T extends DeadlineItem<T>> {
  /** Creates a group. Items are removed from it when they expire. */
  createGroup(): LinkedList<T>;
  /** Stops tracking all items, and clears the timer. */
  close(): void;
}

/** Timer resolution in milliseconds. Deadlines within this interval of each other are handled together. */
const resolutionMs = 20;

/** The timer methods of runtimes whose timers are objects. */
interface Timer {
  ref?(): void;
  unref?(): void;
}

/**
 * Tracks many deadlines with one timer, because most items complete early and a timer per item would be too costly.
 * When no items remain, the timer is unreferenced instead of cleared. This avoids restarting the timer for every item
 * when items are added one at a time.
 */
export function createDeadlines<T extends DeadlineItem<T>>(expire: (item: T) => void): Deadlines<T> {
  // Empty groups are removed lazily, because deleting and re-adding a group for every item makes V8 rebuild the Set.
  const groups = new Set<LinkedList<T>>();
  // Number of items across all groups.
  let count = 0;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let timerAt = Number.POSITIVE_INFINITY;
  // When an overdue item was found, and when its grace period ends.
  let graceStartedAt = 0;
  let graceEndsAt: number | undefined;

  function schedule(dueAt: number): void {
    if (dueAt < timerAt) {
      const currentTime = now();
      clearTimeout(timer);
      timerAt = Math.max(currentTime, dueAt);
      timer = setTimeout(check, Math.min(maxTimerMs, timerAt - currentTime));
    }
  }

  function check(): void {
    const currentTime = now();
    const lateMs = currentTime - timerAt;
    timerAt = Number.POSITIVE_INFINITY;
    timer = undefined;
    const hasGraceEnded = graceEndsAt !== undefined && currentTime >= graceEndsAt;
    // If the timer for the grace period also fired late, expire only the items that were overdue when the grace period
    // began. Responses for the other items may have arrived but not been read yet.
    const cutoff = !hasGraceEnded ? Number.NEGATIVE_INFINITY : graceMs(lateMs) > 0 ? graceStartedAt : currentTime;
    let nextDeadline = Number.POSITIVE_INFINITY;
    const expired: [LinkedList<T>, T][] = [];
    for (const group of groups) {
      if (group.size() === 0) {
        groups.delete(group);
      }
      for (const item of group) {
        if (item.deadline <= cutoff) {
          expired.push([group, item]);
        } else if (item.deadline < nextDeadline) {
          nextDeadline = item.deadline;
        }
      }
    }
    for (const [group, item] of expired) {
      // Expiring an earlier item may have removed this one.
      if (group.delete(item)) {
        count--;
        expire(item);
      }
    }
    if (hasGraceEnded) {
      graceEndsAt = undefined;
    }
    if (nextDeadline <= currentTime && graceEndsAt === undefined) {
      graceStartedAt = currentTime;
      graceEndsAt = currentTime + graceMs(lateMs);
    }
    setRef(count > 0);
    if (count > 0) {
      schedule(graceEndsAt ?? Math.max(nextDeadline, currentTime + resolutionMs));
    }
  }

  const setRef = createEventLoopRef((isReferenced) => {
    const activeTimer = timer as Timer | undefined;
    if (isReferenced) {
      activeTimer?.ref?.();
    } else if (activeTimer?.unref) {
      activeTimer.unref();
    } else {
      close();
    }
  });

  function close(): void {
    groups.clear();
    clearTimeout(timer);
    timer = undefined;
    timerAt = Number.POSITIVE_INFINITY;
  }

  function createGroup(): LinkedList<T> {
    const items = createLinkedList<T>();
    return {
      ...items,
      add(item) {
        if (count++ === 0) {
          setRef(true);
        }
        if (items.size() === 0) {
          groups.add(items);
        }
        items.add(item);
        schedule(item.deadline);
      },
      delete(item) {
        if (!items.delete(item)) {
          return false;
        }
        if (--count === 0) {
          setRef(false);
        }
        return true;
      },
    };
  }

  return { createGroup, close };
}
