import { DanubeError } from "../../errors.ts";
import type { Tally } from "../../events.ts";
import type { Deadlines } from "../../lib/deadlines.ts";
import { createLinkedList, type LinkedItem } from "../../lib/linked-list.ts";
import { now } from "../../lib/time.ts";
import { expireAfter } from "../../lib/timeout.ts";
import type { EncodedMessage } from "../message.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import type { PartitionSender } from "./partition-sender.ts";
import { type MessageSender, QueueEntry, type SettlementListener } from "./queue-entry.ts";
import type { QueueLimit } from "./queue-limit.ts";
import { createSendRate, shortQueueMs } from "./send-rate.ts";
import { backlogAdvice, timeoutError } from "./send-timeout.ts";

/** The pending messages of a producer. Each message is settled exactly once, no later than its deadline. */
export interface SendQueue {
  /**
   * Resolves with `result` when the message is acknowledged, and rejects if it fails.
   *
   * @param waitedMs How much of the timeout has passed before `queuedAt`.
   */
  add<T>(
    message: EncodedMessage,
    queuedAt: number,
    timeoutMs: number,
    waitedMs: number,
    signal: AbortSignal | undefined,
    sender: PartitionSender,
    result: T,
  ): Promise<T>;
  /** Resolves when all previously added messages are settled. */
  flush(): Promise<void>;
  /** Fails all pending messages. The `createError` callback creates the error for each message. */
  failAll(createError: (entry: QueueEntry) => DanubeError): void;
  /** Age of the oldest message in milliseconds, or 0 if the queue is empty. */
  oldestAgeMs(): number;
  /** Whether a new message would wait too long if `messages` others, of `bytes` in total, are ahead of it. */
  wouldBeLate(messages: number, bytes: number): boolean;
  /** Returns the oldest message of each sender that has any. Reads the whole queue in the worst case. */
  oldestBySender(): ReadonlyMap<MessageSender, QueueEntry>;
  /** Returns the ways to keep the queue short that the application does not use yet. */
  advice(): string;
  acknowledged(): number;
  failed(): number;
}

/** A `flush()` call that waits for the messages up to `maxSequence`. */
interface PendingFlush extends LinkedItem<PendingFlush> {
  readonly maxSequence: number;
  resolve(): void;
}

/** The fraction of its timeout that a message may wait before `ready()` applies backpressure. */
const maxWaitFraction = 0.25;

/** Creates a producer's send queue, which also updates the client-wide counters in `tally`. */
export function createSendQueue(
  { topic, order, sendTimeoutMs }: Pick<ResolvedProducerOptions, "topic" | "order" | "sendTimeoutMs">,
  senders: readonly PartitionSender[],
  limit: QueueLimit,
  deadlines: Deadlines<QueueEntry>,
  tally: Pick<Tally, "acknowledged" | "failed">,
  onSettled: SettlementListener["settled"],
): SendQueue {
  const outstanding = deadlines.createGroup();
  const flushes = createLinkedList<PendingFlush>();
  // Whether the next message may be sent sooner than those that wait for the busiest key or partition.
  const mayOvertake = order === "key" || (order === "partition" && senders.length > 1);
  const rate = createSendRate(now());
  let latestSequence = 0;
  // The next message probably has the same timeout as the latest one.
  let latestTimeoutMs = sendTimeoutMs;
  // The partition with the longest wait, as of the latest message. The next message may go there.
  let busiest = senders[0] as PartitionSender;
  let acknowledged = 0;
  let failed = 0;
  const advice = () => backlogAdvice(order, limit.isPaced());

  /** Both lists are in sequence order, so only their oldest items need to be compared. */
  function advanceFlushes(): void {
    for (let flush = flushes.oldest(); flush; flush = flushes.oldest()) {
      const oldest = outstanding.oldest();
      if (oldest && oldest.message.fields.sequence <= flush.maxSequence) {
        return;
      }
      flushes.delete(flush);
      flush.resolve();
    }
  }

  function oldestAgeMs(time = now()): number {
    const oldest = outstanding.oldest();
    return oldest ? time - oldest.deadline + oldest.limitMs : 0;
  }

  function wouldBeLate(messages: number, bytes: number): boolean {
    const maxWaitMs = maxWaitFraction * Math.min(sendTimeoutMs, latestTimeoutMs);
    // Messages that `ready()` has promised a place, and whose partition is unknown.
    const expected = messages - outstanding.size();
    const time = now();
    return (
      !rate.allows(messages, bytes, maxWaitMs, time) ||
      busiest.expectedWaitMs(expected) > (mayOvertake ? maxWaitMs : Math.min(maxWaitMs, shortQueueMs)) ||
      oldestAgeMs(time) > maxWaitMs
    );
  }

  const listener: SettlementListener = {
    settled(entry, error) {
      outstanding.delete(entry);
      if (error) {
        failed++;
        tally.failed++;
      } else {
        acknowledged++;
        tally.acknowledged++;
        rate.record(entry.size);
      }
      limit.release(entry.size);
      advanceFlushes();
      onSettled(entry, error);
    },
    expired: (entry) => entry.drop(timeoutError(entry, topic, advice())),
  };

  return {
    add(message, queuedAt, timeoutMs, waitedMs, signal, sender, result) {
      const entry = new QueueEntry(message, queuedAt, timeoutMs, waitedMs, signal, sender, listener);
      entry.result = result;
      latestSequence = message.fields.sequence;
      latestTimeoutMs = entry.limitMs;
      outstanding.add(entry);
      if (mayOvertake) {
        rate.recordOrdered(sender, entry.key);
      }
      return new Promise((resolve, reject) => {
        entry.resolve = resolve;
        entry.reject = reject;
        sender.add(entry);
        if (sender !== busiest && sender.expectedWaitMs(1) >= busiest.expectedWaitMs(1)) {
          busiest = sender;
        }
      });
    },
    flush: () =>
      outstanding.size() === 0
        ? Promise.resolve()
        : new Promise((resolve) =>
            flushes.add({ maxSequence: latestSequence, resolve, older: undefined, newer: undefined }),
          ),
    failAll(createError) {
      for (const entry of [...outstanding]) {
        entry.drop(createError(entry));
      }
    },
    oldestAgeMs,
    wouldBeLate,
    oldestBySender() {
      const oldest = new Map<MessageSender, QueueEntry>();
      for (const entry of outstanding) {
        if (!oldest.has(entry.sender) && oldest.set(entry.sender, entry).size === senders.length) {
          break;
        }
      }
      return oldest;
    },
    advice,
    acknowledged: () => acknowledged,
    failed: () => failed,
  };
}

/** An in-progress `close()` call, which completes when the queue is empty. */
export interface PendingClose {
  done: Promise<void>;
  /** Fails the remaining messages after `timeoutMs`. If called several times, the earliest deadline applies. */
  abandonAfter(timeoutMs: number): void;
}

export function closeSendQueue(topic: string, queue: SendQueue): PendingClose {
  const done = queue.flush();
  const failPending = () =>
    queue.failAll((entry) => {
      const message = `the producer of ${topic} was closed before the message was acknowledged`;
      return new DanubeError("CLOSED", message, { cause: entry.failure, outcome: entry.outcome });
    });
  return {
    done,
    abandonAfter(timeoutMs) {
      void done.then(expireAfter(failPending, timeoutMs));
    },
  };
}
