import { DanubeError } from "../../errors.ts";
import { nextMicrotask } from "../../lib/event-loop.ts";
import { createQueue } from "../../lib/queue.ts";
import { clearTimeout, setTimeout } from "../../lib/time.ts";
import type { Purpose } from "../internal.ts";

/** The limits of a producer's queue. */
export interface QueueLimitOptions {
  maxMessages: number;
  maxBytes: number;
  /** The maximum message size. A resolved `ready()` reserves this many bytes until its message arrives. */
  maxMessageBytes: number;
  /** Whether a new message would wait too long if `messages` others, of `bytes` in total, are ahead of it. */
  wouldBeLate(messages: number, bytes: number): boolean;
}

/**
 * Tracks the queue size, and lets callers wait for capacity. The queue exceeds `maxBytes` by at most one message, and
 * only if that message is larger than half of `maxBytes`.
 */
export interface QueueLimit {
  /** Counts a new message, or returns `false` if the queue is full. */
  tryAcquire(size: number): boolean;
  /** Removes a message. */
  release(size: number): void;
  /** Resolves when the queue has capacity for a new message and can send it well before its timeout. */
  ready(): Promise<void>;
  /** Whether the application awaited `ready()` before its latest message. */
  isPaced(): boolean;
  /** Resolves all pending `ready()` calls. */
  releaseWaiters(): void;
  messages(): number;
  bytes(): number;
}

/**
 * Time after which capacity reserved by `ready()` is released if no `send` follows. Releasing reservations on every
 * event loop turn instead would be costly when the broker is slow.
 */
const reservationTtlMs = 10;

export function createQueueLimit({
  maxMessages,
  maxBytes,
  maxMessageBytes,
  wouldBeLate,
}: QueueLimitOptions): QueueLimit {
  // The free space that `ready()` waits for. If `maxBytes` is small, space for the largest message would require an
  // empty queue, and small messages would be sent one at a time.
  const headroom = Math.min(maxMessageBytes, maxBytes / 2);
  let messages = 0;
  let bytes = 0;
  // Number of resolved `ready()` calls not yet followed by `send`. Counted so that callers do not claim the same slot.
  let reservations = 0;
  // Like `reservations`, but includes the calls whose reservation has expired, because their `send` may just be late.
  let expectedSends = 0;
  let isPaced = false;
  // Predicts the size of the promised messages, for the estimate of the queueing delay.
  let latestSize = maxMessageBytes;
  let expiryTimer: ReturnType<typeof setTimeout> | undefined;
  const waiters = createQueue<() => void>();

  function hasCapacity(): boolean {
    const count = messages + reservations;
    // An empty queue always accepts a message, so that a limit below the message size does not block forever.
    return (
      count === 0 ||
      (count < maxMessages &&
        bytes + reservations * maxMessageBytes + headroom <= maxBytes &&
        !wouldBeLate(count, bytes + reservations * latestSize))
    );
  }

  function scheduleExpiry(): void {
    if (reservations > 0) {
      expiryTimer ??= setTimeout(() => {
        expiryTimer = undefined;
        reservations = 0;
        admitWaiters();
      }, reservationTtlMs);
    }
  }

  function admitWaiters(): void {
    while (waiters.size() > 0 && hasCapacity()) {
      waiters.shift()?.();
      expectedSends++;
      // Defer the expiry timer: most callers send within a microtask, and a short timer slows down the event loop.
      if (reservations++ === 0) {
        nextMicrotask(scheduleExpiry);
      }
    }
  }

  return {
    tryAcquire(size) {
      const requiredBytes = expectedSends > 0 ? Math.min(size, headroom) : size;
      if (messages > 0 && (messages >= maxMessages || bytes + requiredBytes > maxBytes)) {
        return false;
      }
      isPaced = expectedSends > 0;
      if (isPaced) {
        expectedSends--;
        reservations = Math.max(0, reservations - 1);
      }
      messages++;
      bytes += size;
      latestSize = size;
      // The message is usually much smaller than its reservation, so the next caller need not wait for a response.
      if (waiters.size() > 0) {
        // Later, because `wouldBeLate` depends on where the message is queued.
        nextMicrotask(admitWaiters);
      }
      return true;
    },
    release(size) {
      messages--;
      bytes -= size;
      admitWaiters();
    },
    ready() {
      if (waiters.size() === 0 && hasCapacity()) {
        reservations++;
        expectedSends++;
        scheduleExpiry();
        return Promise.resolve();
      }
      return new Promise((resolve) => waiters.push(resolve));
    },
    releaseWaiters() {
      reservations = 0;
      clearTimeout(expiryTimer);
      expiryTimer = undefined;
      while (waiters.size() > 0) {
        waiters.shift()?.();
      }
    },
    isPaced: () => isPaced,
    messages: () => messages,
    bytes: () => bytes,
  };
}

export function queueFullError(topic: string, limit: QueueLimit, purpose?: Purpose): DanubeError {
  const fix = purpose ? `send fewer ${purpose} concurrently` : "await ready() before send()";
  const usage = `${limit.messages()} messages, ${limit.bytes()} bytes`;
  const message = `send queue for ${topic} is full (${usage}); ${fix}`;
  return new DanubeError("QUEUE_FULL", message, { outcome: "not-sent" });
}
