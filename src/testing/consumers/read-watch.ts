import type { Timers } from "../timers.ts";
import type { Consumer } from "./consumer.ts";

/**
 * How many non-reliable messages may wait for a consumer. Real brokers keep 4 for a stream to come, and 8 behind the
 * connection of one that is open, so that clients lose messages which are a little slow. Here only those do which have
 * stopped reading.
 */
const capacity = { detached: 4, stopped: 8, reading: 1_000 };

/** Nothing was read at so many checks in a row. One alone may come from a busy process. */
const checks = 5;
const checkMs = 20;

/** Watches whether a consumer reads. Gives how many messages may wait for it. */
export function watchReading(consumer: Consumer, timers: Timers): () => number {
  let stoppedAt: number | undefined;
  let checking = false;

  function check(count: number, left: number): void {
    checking = left > 0 && consumer.unread() > capacity.stopped && consumer.readCount() === count;
    if (checking) {
      timers.after(checkMs, () => check(count, left - 1));
    } else if (left === 0 && consumer.readCount() === count) {
      stoppedAt = count;
      consumer.keep(capacity.stopped);
    }
  }

  return () => {
    if (!consumer.isAttached()) {
      return capacity.detached;
    }
    const count = consumer.readCount();
    if (stoppedAt === count) {
      return capacity.stopped;
    }
    if (!checking && consumer.unread() > capacity.stopped) {
      check(count, checks);
    }
    return capacity.reading;
  };
}
