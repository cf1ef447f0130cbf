import type { DeliveredMessage } from "../../../wire/delivered-message.ts";
import { offsetOf } from "../../delivery.ts";
import type { SessionView } from "../ports.ts";
import type { Rule } from "./rule.ts";

/**
 * Danube up to 0.16 sends the open messages to the first stream after a Subscribe. If another consumer of the same name opens that one, the next
 * begins with newer messages, and the older ones come half a minute later. So this replay check subscribes again where a stream begins too late. If
 * the second stream does, too, the broker has lost the messages.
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
