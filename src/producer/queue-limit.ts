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
  /** Removes a message. `through` is `false` for a failed message, which does not count toward the send rate. */
  leave(size: number, through?: boolean): void;
  /** Resolves when a new message would fit and would be sent in time. */
  ready(): Promise<void>;
  /** Resolves all pending `ready()` calls. */
  releaseAll(): void;
  messages(): number;
  bytes(): number;
}

/** Lifetime of an unused reservation. Expiring it on every event loop turn would be costly with a slow broker. */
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
  // Reservations: resolved `ready()` calls not yet followed by `send`. Many callers may compete for the last slot.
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
