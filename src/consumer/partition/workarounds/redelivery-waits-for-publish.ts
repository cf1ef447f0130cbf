import type { DeliveredMessage } from "../../../wire/delivered-message.ts";
import { type Delivery, offsetOf } from "../../delivery.ts";
import type { Ledger } from "../ledger.ts";
import type { Workaround } from "./workaround.ts";

/**
 * In Danube 0.17 and earlier, if the newest message of an idle topic is acknowledged before an older message, the
 * broker stops redelivering the older message, even if the consumer disconnects. The client therefore acknowledges the
 * newest message last.
 */
export class RedeliveryWaitsForPublish implements Workaround {
  #highestOffset = -1;

  onOpen(): void {
    this.#highestOffset = -1;
  }

  onMessage(_: unknown, message: DeliveredMessage): undefined {
    this.#highestOffset = Math.max(this.#highestOffset, offsetOf(message));
  }

  shouldDelayAck({ message, isLost }: Delivery, ledger: Ledger): boolean {
    // The consumer that has taken over the newest message may still be handling older ones.
    return (isLost || ledger.unhandledCount() > 0) && offsetOf(message) === this.#highestOffset;
  }
}
