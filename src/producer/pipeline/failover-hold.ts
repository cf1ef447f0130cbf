import type { Failover } from "../../cluster/routing/failovers.ts";
import { onAbort } from "../../lib/abort.ts";
import { now } from "../../lib/time.ts";
import { delay, sleep } from "../../lib/timers.ts";
import type { QueueEntry } from "./queue-entry.ts";

/** What a hold needs to know about the sender of its partition. */
export interface HeldSender {
  /** The number of messages that are certain to be sent concurrently. */
  readonly concurrency: number;
  /** The usual duration of a send, if known. */
  roundTripMs(): number | undefined;
  /** The time at which `close` fails the remaining messages, or infinity. */
  closeAt(): number;
}

/** Releases that are due within this time of each other happen together, because each one scans the whole schedule. */
const resolutionMs = 10;

/**
 * Delays the messages of a partition after a change of owner. Consumers are still in their backoff when the producer
 * finds the new owner, and brokers can lose the messages that they accept before the subscriptions are loaded.
 *
 * A message gives up at most half of the time that it can spare, so that it does not miss its deadline. If it is queued
 * behind other messages, it releases those too.
 */
export class FailoverHold {
  readonly #failover: Failover;
  readonly #sender: HeldSender;
  #endsAt: number;
  #allowance: number;
  /** The messages that are being held. Aborting a controller releases its message. */
  readonly #held = new Map<QueueEntry, AbortController>();
  /** The sequence number up to which messages have been released early. */
  #releasedUpTo = 0;
  /** When each urgent message is released. A full queue has no memory to spare for a timer or a signal per message. */
  readonly #schedule = new Map<QueueEntry, number>();
  /** The timer for the earliest release. */
  #timer: { readonly dueAt: number; cancel(): void } | undefined;

  /** @param allowance The number of messages that may be sent before the hold takes effect. */
  constructor(failover: Failover, sender: HeldSender, endsAt: number, allowance = 0) {
    this.#failover = failover;
    this.#sender = sender;
    this.#endsAt = endsAt;
    this.#allowance = allowance;
  }

  /** Whether a message may be sent without waiting. Counts it against the allowance. */
  admit(): boolean {
    return this.#allowance-- > 0;
  }

  /** Lets `count` more messages overtake the hold, beginning with those that it is holding. */
  allow(count: number): void {
    this.#allowance = count;
    for (const controller of this.#held.values()) {
      if (this.admit()) {
        controller.abort();
      }
    }
  }

  /** Brings the end of the hold forward. */
  endAt(time: number): void {
    this.#endsAt = Math.min(this.#endsAt, time);
    if (this.isExpired()) {
      this.#release(Number.POSITIVE_INFINITY);
      this.#releaseDue();
    } else {
      for (const entry of this.#held.keys()) {
        this.#releaseBy(entry, this.#endsAt);
      }
    }
  }

  isExpired(): boolean {
    return now() >= this.#endsAt;
  }

  /** Resolves when a message that is ready to be sent has been released, or has failed. */
  async wait(entry: QueueEntry): Promise<void> {
    const ms = this.#releaseAt(entry, 0) - now();
    if (ms > 0 && !this.#isReleased(entry) && !this.admit()) {
      const controller = new AbortController();
      const stopListening = onAbort(entry.signal, () => controller.abort());
      this.#held.set(entry, controller);
      await sleep(ms, controller.signal);
      this.#held.delete(entry);
      stopListening?.();
    }
  }

  /**
   * Schedules an early release if a message, which has `messagesAhead` messages before it, cannot wait for the whole
   * hold.
   */
  scheduleRelease(entry: QueueEntry, messagesAhead: number): void {
    const releaseAt = this.#releaseAt(entry, messagesAhead);
    if (releaseAt < this.#endsAt) {
      this.#releaseBy(entry, releaseAt);
    }
  }

  /** Like `scheduleRelease`, for all pending messages. `queued` are those that wait for their turn, in any order. */
  scheduleReleases(queued: readonly QueueEntry[]): void {
    // The newest overdue message releases all older ones, which then need no place in the schedule.
    const newestFirst = queued.toSorted((a, b) => b.message.fields.sequence - a.message.fields.sequence);
    for (const [i, entry] of newestFirst.entries()) {
      this.scheduleRelease(entry, this.#sender.concurrency + queued.length - 1 - i);
    }
    for (const entry of this.#held.keys()) {
      this.scheduleRelease(entry, 0);
    }
  }

  #releaseBy(entry: QueueEntry, time: number): void {
    if (!entry.isPending || this.#isReleased(entry)) {
      return;
    }
    if (time <= now()) {
      this.#release(entry.message.fields.sequence);
    } else {
      this.#schedule.set(entry, Math.min(time, this.#schedule.get(entry) ?? time));
      this.#wakeBy(time);
    }
  }

  #wakeBy(dueAt: number): void {
    if (dueAt < (this.#timer?.dueAt ?? Number.POSITIVE_INFINITY)) {
      this.#timer?.cancel();
      this.#timer = { dueAt, cancel: delay(() => this.#releaseDue(), Math.max(0, dueAt - now())) };
    }
  }

  /** Releases the messages that are due, forgets those that no longer wait, and sets the timer for the others. */
  #releaseDue(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    const dueBy = now() + resolutionMs;
    let newestDue = 0;
    for (const [entry, time] of this.#schedule) {
      if (entry.isPending && time <= dueBy) {
        newestDue = Math.max(newestDue, entry.message.fields.sequence);
      }
    }
    this.#release(newestDue);
    let nextAt = Number.POSITIVE_INFINITY;
    for (const [entry, time] of this.#schedule) {
      if (!entry.isPending || this.#isReleased(entry)) {
        this.#schedule.delete(entry);
      } else {
        nextAt = Math.min(nextAt, time);
      }
    }
    this.#wakeBy(nextAt);
  }

  #isReleased({ message }: QueueEntry): boolean {
    return message.fields.sequence <= this.#releasedUpTo;
  }

  #releaseAt({ deadline, limitMs }: QueueEntry, messagesAhead: number): number {
    const { concurrency, roundTripMs, closeAt } = this.#sender;
    const heldSince = Math.max(this.#failover.recoveredAt, deadline - limitMs);
    const sendMs = (Math.floor(messagesAhead / concurrency) + 1) * (roundTripMs() ?? this.#failover.roundTripMs);
    const spareMs = Math.min(deadline, closeAt()) - heldSince - sendMs;
    return Math.min(this.#endsAt, heldSince + spareMs / 2);
  }

  #release(sequence: number): void {
    if (sequence > this.#releasedUpTo) {
      this.#releasedUpTo = sequence;
      for (const [entry, controller] of this.#held) {
        if (entry.message.fields.sequence <= sequence) {
          controller.abort();
        }
      }
    }
  }
}
