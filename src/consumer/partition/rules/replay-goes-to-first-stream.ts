import type { DeliveredMessage } from "../../../wire/delivered-message.ts";
import { offsetOf } from "../../delivery.ts";
import type { SessionView } from "../ports.ts";
import type { Rule } from "./rule.ts";

/**
 * Danube 0.16 and earlier replay unacknowledged messages only to the first stream after a Subscribe. If another
 * consumer of the same name opens that stream, the next stream starts with newer messages, and the older messages
 * arrive 30 s later. The session therefore resubscribes if a stream starts at a higher offset than expected. If the
 * second stream also starts too high, the broker has lost the messages.
 */
export class ReplayGoesToFirstStream implements Rule {
  /** The highest offset that the stream may begin with. */
  #latest: number | undefined;
  #isSecond = false;
  #givenUpBefore = 0;

  onOpen({ messages }: SessionView): void {
    const open = [...(messages?.ledger.open.values() ?? [])].filter(({ isLost }) => !isLost);
    const expected = open.map(({ message }) => offsetOf(message)).filter((offset) => offset >= this.#givenUpBefore);
    const next = messages?.gaps?.next;
    this.#latest = next === undefined ? undefined : Math.min(next, ...expected);
  }

  onMessage({ stream }: SessionView, message: DeliveredMessage): "skip" | undefined {
    const isLate = this.#latest !== undefined && offsetOf(message) > this.#latest;
    this.#latest = undefined;
    this.#isSecond = isLate && !this.#isSecond;
    if (this.#isSecond) {
      stream?.end({ why: "resubscribe" });
      return "skip";
    }
    if (isLate) {
      this.#givenUpBefore = offsetOf(message);
    }
    return undefined;
  }
}
