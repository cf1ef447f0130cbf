import type { Timers } from "../lib/timers.ts";
import type { Consumer } from "./consumer.ts";

const expiryMs = 30_000;
const sweepIntervalMs = 10_000;

/** Removes the consumers of a topic that have shown no sign of life for 30 s. */
export class ConsumerExpiry {
  readonly #timers: Timers;
  readonly #consumers: () => Consumer[];
  readonly #remove: (consumer: Consumer) => void;
  #cancelSweep: (() => void) | undefined;

  constructor(timers: Timers, consumers: () => Consumer[], remove: (consumer: Consumer) => void) {
    this.#timers = timers;
    this.#consumers = consumers;
    this.#remove = remove;
  }

  /** Removes the expired consumers now. */
  sweep(): void {
    for (const consumer of this.#consumers()) {
      if (consumer.idleMs() >= expiryMs) {
        this.#remove(consumer);
      }
    }
  }

  /** Sweeps periodically, for as long as a consumer is disconnected. */
  watch(): void {
    this.#cancelSweep ??= this.#timers.schedule(sweepIntervalMs, () => {
      this.#cancelSweep = undefined;
      this.sweep();
      if (this.#consumers().some((consumer) => !consumer.isActive())) {
        this.watch();
      }
    });
  }

  stop(): void {
    this.#cancelSweep?.();
  }
}
