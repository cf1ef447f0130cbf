import { DanubeError } from "../../errors.ts";
import { nextMicrotask } from "../../lib/event-loop.ts";
import { createQueue } from "../../lib/queue.ts";
import { clearTimeout, setTimeout } from "../../lib/time.ts";
import type { SendRate } from "./send-rate.ts";

/** The limits of a producer's queue. */
export interface QueueLimitOptions {
  maxMessages: number;
  maxBytes: number;
  /** The maximum message size. A resolved `ready()` reserves this many bytes until its message arrives. */
  maxMessageBytes: number;
  /** Whether a new message would wait too long if `messages` others, of `bytes` in total, are ahead of it. */
  late(messages: number, bytes: number): boolean;
  rate: Pick<SendRate, "begin" | "step">;
}

/**
 * Tracks the queue size, and lets callers wait for capacity. The queue exceeds `maxBytes` by at most one message, and
 * only if that message is larger than half of `maxBytes`.
 */
export interface QueueLimit {
  /** Counts a new message, or returns `false` if the queue is full. */
  enter(size: number): boolean;
  /** Removes a message. Pass `false` for `through` if the message failed, to exclude it from the send rate. */
  leave(size: number, through?: boolean): void;
  /** Resolves when the queue has capacity for a new message and can send it well before its timeout. */
  ready(): Promise<void>;
  /** Whether the application awaited `ready()` before its latest message. */
  isPaced(): boolean;
  /** Resolves all pending `ready()` calls. */
  releaseAll(): void;
  messages(): number;
  bytes(): number;
}

/**
 * Time after which capacity reserved by `ready()` is released if no `send` follows. Releasing reservations on every
 * event loop turn instead would be costly when the broker is slow.
 */
const forgetMs = 10;

export function createQueueLimit({
  maxMessages,
  maxBytes,
  maxMessageBytes,
  late,
  rate,
}: QueueLimitOptions): QueueLimit {
  // The free space that `ready()` waits for. If `maxBytes` is small, space for the largest message would require an
  // empty queue, and small messages would be sent one at a time.
  const headroom = Math.min(maxMessageBytes, maxBytes / 2);
  let messages = 0;
  let bytes = 0;
  // Number of resolved `ready()` calls not yet followed by `send`. Counted so that callers do not claim the same slot.
  let promised = 0;
  // Like `promised`, but includes the calls whose reservation has expired, because their `send` may just be late.
  let expected = 0;
  let isPaced = false;
  // Predicts the size of the promised messages, for the estimate of the queueing delay.
  let latestSize = maxMessageBytes;
  let forgetting: ReturnType<typeof setTimeout> | undefined;
  const waiting = createQueue<() => void>();

  function hasRoom(): boolean {
    const count = messages + promised;
    // An empty queue always accepts a message, so that a limit below the message size does not block forever.
    return (
      count === 0 ||
      (count < maxMessages &&
        bytes + promised * maxMessageBytes + headroom <= maxBytes &&
        !late(count, bytes + promised * latestSize))
    );
  }

  function forgetLater(): void {
    if (promised > 0) {
      forgetting ??= setTimeout(() => {
        forgetting = undefined;
        promised = 0;
        admit();
      }, forgetMs);
    }
  }

  function admit(): void {
    while (waiting.size() > 0 && hasRoom()) {
      waiting.shift()?.();
      expected++;
      // Defer the expiry timer: most callers send within a microtask, and a short timer slows down the event loop.
      if (promised++ === 0) {
        nextMicrotask(forgetLater);
      }
    }
  }

  return {
    enter(size) {
      const required = expected > 0 ? Math.min(size, headroom) : size;
      if (messages > 0 && (messages >= maxMessages || bytes + required > maxBytes)) {
        return false;
      }
      isPaced = expected > 0;
      if (isPaced) {
        expected--;
        promised = Math.max(0, promised - 1);
      }
      if (messages === 1) {
        rate.begin();
      }
      messages++;
      bytes += size;
      latestSize = size;
      // The message is usually much smaller than its reservation, so the next caller need not wait for a response.
      admit();
      return true;
    },
    leave(size, through = true) {
      messages--;
      if (through && messages > 0) {
        rate.step(size);
      }
      bytes -= size;
      admit();
    },
    ready() {
      if (waiting.size() === 0 && hasRoom()) {
        promised++;
        expected++;
        forgetLater();
        return Promise.resolve();
      }
      return new Promise((resolve) => waiting.push(resolve));
    },
    releaseAll() {
      promised = 0;
      clearTimeout(forgetting);
      forgetting = undefined;
      while (waiting.size() > 0) {
        waiting.shift()?.();
      }
    },
    isPaced: () => isPaced,
    messages: () => messages,
    bytes: () => bytes,
  };
}

export function queueFull(topic: string, limit: QueueLimit): DanubeError {
  const held = `${limit.messages()} messages, ${limit.bytes()} bytes`;
  const message = `send queue for ${topic} is full (${held}); await ready() before send()`;
  return new DanubeError("QUEUE_FULL", message, { outcome: "not-sent" });
}
