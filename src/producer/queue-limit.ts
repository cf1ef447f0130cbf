import { nextMicrotask } from "../lib/next-microtask.ts";
import { clearTimeout, setTimeout } from "../lib/time.ts";
import type { SendRate } from "./send-rate.ts";

/** The limits of a producer's queue. */
export interface QueueLimitOptions {
  maxMessages: number;
  maxBytes: number;
  /** The maximum message size. Each resolved `ready()` reserves this many bytes. */
  maxMessageBytes: number;
  /** Whether a new message would wait too long if `messages` others are queued ahead of it. */
  late(messages: number): boolean;
  rate: Pick<SendRate, "begin" | "step">;
}

/** Tracks the queue size, and lets callers wait for capacity. */
export interface QueueLimit {
  /** Counts a new message, or returns `false` if the queue is full. */
  enter(size: number): boolean;
  /** Removes a message. Pass `false` for `through` if the message failed, to exclude it from the send rate. */
  leave(size: number, through?: boolean): void;
  /** Resolves when the queue has capacity for a new message and can send it well before its timeout. */
  ready(): Promise<void>;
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
  let messages = 0;
  let bytes = 0;
  // Number of resolved `ready()` calls not yet followed by `send`. Counted so that callers do not claim the same slot.
  let promised = 0;
  let forgetting: ReturnType<typeof setTimeout> | undefined;
  let waiting: (() => void)[] = [];

  function hasRoom(): boolean {
    const count = messages + promised;
    // An empty queue always accepts a message, so that a limit below the message size does not block forever.
    return count === 0 || (count < maxMessages && bytes + (promised + 1) * maxMessageBytes <= maxBytes && !late(count));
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
    while (waiting.length > 0 && hasRoom()) {
      waiting.shift()?.();
      // Defer the expiry timer: most callers send within a microtask, and a short timer slows down the event loop.
      if (promised++ === 0) {
        nextMicrotask(forgetLater);
      }
    }
  }

  return {
    enter(size) {
      if (messages > 0 && (messages >= maxMessages || bytes + size > maxBytes)) {
        return false;
      }
      promised = Math.max(0, promised - 1);
      if (messages === 1) {
        rate.begin();
      }
      messages++;
      bytes += size;
      return true;
    },
    leave(size, through = true) {
      messages--;
      if (through && messages > 0) {
        rate.step();
      }
      bytes -= size;
      admit();
    },
    ready() {
      if (waiting.length === 0 && hasRoom()) {
        promised++;
        forgetLater();
        return Promise.resolve();
      }
      return new Promise((resolve) => waiting.push(resolve));
    },
    releaseAll() {
      promised = 0;
      clearTimeout(forgetting);
      forgetting = undefined;
      const all = waiting;
      waiting = [];
      for (const resolve of all) {
        resolve();
      }
    },
    messages: () => messages,
    bytes: () => bytes,
  };
}
