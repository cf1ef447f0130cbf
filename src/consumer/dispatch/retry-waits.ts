import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import type { Delivery } from "../delivery.ts";

/** A retry that runs for longer is work, and no longer part of the wait. */
const briefAttemptMs = 5_000;

interface Wait {
  /** The start of the message's first wait. */
  readonly since: number;
  readonly dueAt: number;
  readonly wake: AbortController;
}

/** The messages of a `run` that have had to wait for a retry, until the run is done with them. */
export class RetryWaits {
  readonly #waits = new Map<Delivery, Wait>();

  /** Resolves after `ms`, or when the message is woken. */
  wait(delivery: Delivery, ms: number): Promise<void> {
    const wake = new AbortController();
    this.#waits.set(delivery, { since: this.#waits.get(delivery)?.since ?? now(), dueAt: now() + ms, wake });
    return sleep(ms, wake.signal);
  }

  delete(delivery: Delivery): void {
    this.#waits.delete(delivery);
  }

  wake(predicate: (delivery: Delivery) => boolean = () => true): void {
    for (const [delivery, { wake }] of this.#waits) {
      if (predicate(delivery)) {
        wake.abort();
      }
    }
  }

  /** Counts the messages that have been waiting for `ms`, apart from brief attempts. */
  countOlderThan(ms: number): number {
    return [...this.#waits.values()].filter(({ since, dueAt }) => now() - since >= ms && now() < dueAt + briefAttemptMs)
      .length;
  }
}
