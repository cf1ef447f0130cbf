import type { DeliveredMessage } from "../../../wire/delivered-message.ts";
import { type Delivery, offsetOf } from "../../delivery.ts";
import type { Ledger } from "../ledger.ts";
import type { Rule } from "./rule.ts";

/**
 * Danube, all releases as far as is known: where the newest message of an idle topic is acknowledged while an older one is open, the broker sends
 * the older one no more, whatever happens to the consumer. So the newest is acknowledged last.
 */
export class RedeliveryWaitsForPublish implements Rule {
  #newest = -1;

  onOpen(): void {
    this.#newest = -1;
  }

  onMessage(_: unknown, message: DeliveredMessage): undefined {
    this.#newest = Math.max(this.#newest, offsetOf(message));
  }

  holdsAck({ message }: Delivery, ledger: Ledger): boolean {
    return ledger.unhandled() > 0 && offsetOf(message) === this.#newest;
  }
}
