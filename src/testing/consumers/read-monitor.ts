import type { Timers } from "../lib/timers.ts";
import type { Consumer } from "./consumer.ts";
import type { LogEntry } from "./stored-message.ts";

/**
 * Number of non-reliable messages that may be queued for a consumer. Real brokers buffer 8, so even slightly slow
 * clients lose messages. The embedded broker applies that limit only to clients that have stopped reading.
 */
const capacity = { stopped: 8, reading: 1_000 };

/**
 * Number of consecutive checks without a read before a consumer counts as stopped. One check is not enough, because the
 * process may just be busy.
 */
const maxIdleChecks = 5;
const checkIntervalMs = 20;

/**
 * Monitors whether a consumer is reading its stream. The returned function reports the consumer's current queue
 * capacity.
 */
export function monitorReads(consumer: Consumer, timers: Timers, onOverflow: (entry: LogEntry) => void): () => number {
  let stoppedAtCount: number | undefined;
  let isChecking = false;

  function check(count: number, remaining: number): void {
    isChecking = remaining > 0 && consumer.unreadCount() > capacity.stopped && consumer.readCount() === count;
    if (isChecking) {
      timers.schedule(checkIntervalMs, () => check(count, remaining - 1));
    } else if (remaining === 0 && consumer.readCount() === count) {
      stoppedAtCount = count;
      consumer.truncateQueue(capacity.stopped).forEach(onOverflow);
    }
  }

  return () => {
    const count = consumer.readCount();
    if (stoppedAtCount === count) {
      return capacity.stopped;
    }
    if (!isChecking && consumer.unreadCount() > capacity.stopped) {
      check(count, maxIdleChecks);
    }
    return capacity.reading;
  };
}
