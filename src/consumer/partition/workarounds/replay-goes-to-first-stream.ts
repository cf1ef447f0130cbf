import { now } from "../../../lib/time.ts";
import type { DeliveredMessage } from "../../../wire/delivered-message.ts";
import { offsetOf } from "../../delivery.ts";
import { streamEndDelayMs } from "../consumer-stream.ts";
import type { SessionView } from "../interfaces.ts";
import type { Workaround } from "./workaround.ts";

/**
 * Danube 0.16 and earlier replay unacknowledged messages only to the first stream after a Subscribe. If another
 * consumer of the same name opens that stream, the next stream starts with newer messages, and the older messages
 * arrive 30 s later. The session therefore resubscribes if a stream starts at a higher offset than expected. If the
 * second stream also starts too high, the broker has lost the messages.
 *
 * A session that reclaims the stream from another consumer may not know which offset to expect. A replay arrives as
 * soon as the stream opens, so any later first message is treated as too high.
 */
export class ReplayGoesToFirstStream implements Workaround {
  /** The highest offset that the stream may begin with. */
  #maxStartOffset: number | undefined;
  #isSecondAttempt = false;
  #minExpectedOffset = 0;
  #isReclaiming = false;
  #openedAt = 0;

  async beforeSubscribe({ stream, options }: SessionView): Promise<void> {
    this.#isReclaiming = stream?.result?.kind === "ended" && !options.isNameUnique;
  }

  onOpen({ messages }: SessionView): void {
    const unacked = [...(messages?.ledger.unacked.values() ?? [])].filter(({ isLost }) => !isLost);
    const expected = unacked
      .map(({ message }) => offsetOf(message))
      .filter((offset) => offset >= this.#minExpectedOffset);
    const next = messages?.gaps?.next;
    this.#maxStartOffset = next === undefined ? undefined : Math.min(next, ...expected);
    this.#openedAt = now();
  }

  onMessage({ stream }: SessionView, message: DeliveredMessage): "skip" | undefined {
    const lacksReplay = this.#isReclaiming && now() - this.#openedAt > streamEndDelayMs;
    const isPastExpected = offsetOf(message) > (this.#maxStartOffset ?? (lacksReplay ? 0 : Number.POSITIVE_INFINITY));
    this.#maxStartOffset = undefined;
    this.#isReclaiming = false;
    this.#isSecondAttempt = isPastExpected && !this.#isSecondAttempt;
    if (this.#isSecondAttempt) {
      stream?.end({ kind: "resubscribe" });
      return "skip";
    }
    if (isPastExpected) {
      this.#minExpectedOffset = offsetOf(message);
    }
    return undefined;
  }
}
