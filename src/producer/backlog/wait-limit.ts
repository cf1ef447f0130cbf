import { now } from "../../lib/time.ts";
import { delay } from "../../lib/timers.ts";
import type { Timeout } from "../hooks.ts";
import type { QueueEntry } from "../pipeline/queue-entry.ts";

/** The estimate of how long a queue takes to send changes during a wait. */
const maxCheckIntervalMs = 1_000;

/** The messages that a wait delays. */
export interface WaitingMessages {
  list(): QueueEntry[];
  drainMs(): number;
}

/**
 * Ends a wait before it can make a send fail: when a message has used half of the time that its timeout, its handler's
 * timeout or `close()` allows, or when the queue needs half of the remaining time to be sent.
 */
export class WaitLimit {
  readonly #messages: WaitingMessages;
  readonly #onExpired: () => void;
  readonly #handlerTimeouts = new WeakMap<QueueEntry, readonly Timeout[]>();
  /** No pending message has used half of its time before this. It spares most waits a search of the queue. */
  #halfTimeAt = Number.POSITIVE_INFINITY;
  #closing = { halfTimeAt: Number.POSITIVE_INFINITY, deadline: Number.POSITIVE_INFINITY };
  #cancelTimer: (() => void) | undefined;

  constructor(messages: WaitingMessages, onExpired: () => void) {
    this.#messages = messages;
    this.#onExpired = onExpired;
  }

  add(entry: QueueEntry, handlerTimeouts: readonly Timeout[] | undefined): void {
    this.#advanceTo(halfTimeOf(entry));
    if (handlerTimeouts?.length) {
      this.#handlerTimeouts.set(entry, handlerTimeouts);
      this.#advanceTo(Math.min(...handlerTimeouts.map(halfTimeOf)));
    }
  }

  closeWithin(ms: number): void {
    const { halfTimeAt, deadline } = this.#closing;
    this.#closing = { halfTimeAt: Math.min(halfTimeAt, now() + ms / 2), deadline: Math.min(deadline, now() + ms) };
    this.#advanceTo(this.#closing.halfTimeAt);
  }

  start(): void {
    if (!this.#cancelTimer) {
      this.#checkAt(this.#halfTimeAt - 2 * this.#messages.drainMs());
    }
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  #advanceTo(time: number): void {
    if (time < this.#halfTimeAt) {
      this.#halfTimeAt = time;
      if (this.#cancelTimer) {
        this.stop();
        this.start();
      }
    }
  }

  #checkAt(time: number): void {
    this.#cancelTimer = delay(() => this.#check(), Math.max(0, Math.min(Math.ceil(time - now()), maxCheckIntervalMs)));
  }

  #check(): void {
    let { halfTimeAt, deadline } = this.#closing;
    for (const entry of this.#messages.list()) {
      for (const timeout of [entry, ...(this.#handlerTimeouts.get(entry) ?? [])]) {
        halfTimeAt = Math.min(halfTimeAt, halfTimeOf(timeout));
        deadline = Math.min(deadline, timeout.deadline);
      }
    }
    this.#halfTimeAt = halfTimeAt;
    const expiresAt = Math.min(halfTimeAt, deadline - 2 * this.#messages.drainMs());
    if (now() < expiresAt) {
      this.#checkAt(expiresAt);
    } else {
      this.#cancelTimer = undefined;
      this.#onExpired();
    }
  }
}

function halfTimeOf({ deadline, limitMs }: Timeout): number {
  return deadline - limitMs / 2;
}
