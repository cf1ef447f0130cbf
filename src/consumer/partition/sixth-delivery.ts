import type { DeliveredMessage } from "../../wire/delivered-message.ts";

/** Four acknowledgement timeouts. The first delivery and a new stream account for the other two deliveries. */
const minAbsenceMs = 120_000;

/**
 * A workaround for `sixth-delivery-stops-subscription`. A subscription stops when a message is delivered six times
 * without an acknowledgement, and then looks idle. That can happen while the process is frozen or cut off, so the
 * deliveries and their counts may never arrive. Only a caller that expects a message can notice, so this class only
 * records the risk.
 *
 * The times are Unix times, because the monotonic clock can stop while a machine is suspended.
 */
export class SixthDelivery {
  #contactAt: number | undefined;
  /** The end of a long absence. Unset once a later message shows that the subscription has survived it. */
  #returnedAt: number | undefined;

  get mayHaveStopped(): boolean {
    return this.#returnedAt !== undefined;
  }

  /** Called whenever the broker has confirmed the consumer. */
  onContact(): void {
    const time = Date.now();
    if (time - (this.#contactAt ?? time) >= minAbsenceMs) {
      this.#returnedAt = time;
    }
    this.#contactAt = time;
  }

  onMessage({ publishTime }: DeliveredMessage): void {
    if (this.#returnedAt !== undefined && publishTime >= this.#returnedAt) {
      this.#returnedAt = undefined;
    }
  }
}
