/**
 * Limits a queue to what the broker has acknowledged in the last few seconds, plus an initial allowance. Nothing is
 * extrapolated from a shorter period, because responses arrive in bursts that look like a much faster link.
 */
export interface SendRate {
  /** Records that a message was queued behind the others of `partition` and `key`, to recognize a sorted import. */
  recordOrdered(partition: object, key: string | undefined): void;
  /** Records that a message of `size` bytes was acknowledged. */
  record(size: number): void;
  /** Whether a new message would be sent within `maxWaitMs` if `messages` others, of `bytes` in total, are ahead. */
  allows(messages: number, bytes: number, maxWaitMs: number, time: number): boolean;
}

/** A longer queue would not make sending faster, and would time out if the link slowed down. */
export const shortQueueMs = 4_000;
/** The exception is a sorted import, which sends only as many keys concurrently as its queue holds. */
const sortedQueueMs = 5_000;
/** Messages count as sorted if on average this many in a row have the same partition and key. */
const minSortedRunLength = 16;
/** The allowance without evidence of the rate: a number of messages, and what a link of 128 kbit/s carries. */
const initialMessages = 64;
const initialSortedMessages = 800;
const slowBytesPerMs = 16;

interface Totals {
  readonly time: number;
  readonly messages: number;
  readonly bytes: number;
}

export function createSendRate(startedAt: number): SendRate {
  let totalMessages = 0;
  let totalBytes = 0;
  // The measurement starts at `older`, and moves on to `newer` when that is a period old.
  let older: Totals = { time: startedAt, messages: 0, bytes: 0 };
  let newer = older;
  let orderedMessages = 0;
  let runs = 0;
  let latestPartition: object | undefined;
  let latestKey: string | undefined;

  return {
    recordOrdered(partition, key) {
      orderedMessages++;
      if (partition !== latestPartition || key !== latestKey) {
        runs++;
        latestPartition = partition;
        latestKey = key;
      }
    },
    record(size) {
      totalMessages++;
      totalBytes += size;
    },
    allows(messages, bytes, maxWaitMs, time) {
      const isSorted = runs > 1 && orderedMessages >= minSortedRunLength * runs;
      const periodMs = Math.min(isSorted ? sortedQueueMs : shortQueueMs, maxWaitMs);
      if (time - newer.time >= periodMs) {
        older = newer;
        newer = { time, messages: totalMessages, bytes: totalBytes };
      }
      const share = periodMs / Math.max(periodMs, time - older.time);
      return (
        messages < (isSorted ? initialSortedMessages : initialMessages) + share * (totalMessages - older.messages) &&
        bytes < slowBytesPerMs * maxWaitMs + share * (totalBytes - older.bytes)
      );
    },
  };
}
