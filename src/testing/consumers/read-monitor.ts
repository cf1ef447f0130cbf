import type { Timers } from "../timers.ts";
import type { Consumer } from "./consumer.ts";

/**
 * Number of non-reliable messages that may be queued for a consumer. Real brokers buffer 4 messages before the stream
 * opens and 8 while it is open, so even slightly slow clients lose messages. The embedded broker applies the limit of 8
 * only to clients that have stopped reading.
 */
const capacity = { detached: 4, stopped: 8, reading: 1_000 };

/**
 * Number of consecutive checks without a read before a consumer counts as stopped. One check is not enough, because the
 * process may just be busy.
 */
const checks = 5;
const checkMs = 20;

/**
 * Monitors whether a consumer is reading its stream. The returned function reports the consumer's current queue
 * capacity.
 */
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
