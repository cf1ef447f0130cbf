import { now } from "../../../lib/time.ts";
import type { DeliveredMessage } from "../../../wire/delivered-message.ts";
import { offsetOf } from "../../delivery.ts";
import { endedMs } from "../consumer-stream.ts";
import type { SessionView } from "../ports.ts";
import type { Rule } from "./workaround.ts";

/**
 * Danube 0.16 and earlier replay unacknowledged messages only to the first stream after a Subscribe. If another
 * consumer of the same name opens that stream, the next stream starts with newer messages, and the older messages
 * arrive 30 s later. The session therefore resubscribes if a stream starts at a higher offset than expected. If the
 * second stream also starts too high, the broker has lost the messages.
 *
 * A session that reclaims the stream from another consumer may not know which offset to expect. A replay arrives as soon
 * as the stream opens, so any later first message is treated as too high.
 */
export class ReplayGoesToFirstStream implements Rule {
  /** The highest offset that the stream may begin with. */
  #latest: number | undefined;
  #isSecond = false;
  #givenUpBefore = 0;
  #isReclaiming = false;
  #openedAt = 0;

  async beforeSubscribe({ stream, options }: SessionView): Promise<void> {
    this.#isReclaiming = stream?.result?.why === "ended" && !options.isNameUnique;
  }

  onOpen({ messages }: SessionView): void {
    const open = [...(messages?.ledger.open.values() ?? [])].filter(({ isLost }) => !isLost);
    const expected = open.map(({ message }) => offsetOf(message)).filter((offset) => offset >= this.#givenUpBefore);
    const next = messages?.gaps?.next;
    this.#latest = next === undefined ? undefined : Math.min(next, ...expected);
    this.#openedAt = now();
  }

  onMessage({ stream }: SessionView, message: DeliveredMessage): "skip" | undefined {
    const lacksReplay = this.#isReclaiming && now() - this.#openedAt > endedMs;
    const isLate = offsetOf(message) > (this.#latest ?? (lacksReplay ? 0 : Number.POSITIVE_INFINITY));
    this.#latest = undefined;
    this.#isReclaiming = false;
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
