import { now } from "../../../lib/time.ts";
import { sleep } from "../../../lib/timers.ts";
import type { DeliveredMessage } from "../../../wire/delivered-message.ts";
import { type Delivery, offsetOf } from "../../delivery.ts";
import { endedMs } from "../consumer-stream.ts";
import { republishAdvice, unhandledLoss } from "../loss-reports.ts";
import type { SessionView } from "../ports.ts";
import type { Rule } from "./workaround.ts";

/**
 * Initial delay before an idle consumer resubscribes. After roughly this time, the broker may start to drop messages.
 */
const firstMs = 4_000;
const longestMs = 60_000;
/** How long a departing consumer waits for a message that it can leave unacknowledged. */
const lastMessageMs = 1_000;

/**
 * Danube 0.18 and earlier do not reassign the unacknowledged messages of a key-shared consumer that disconnects. If the
 * consumer had no unacknowledged messages, the broker drops later messages for its keys until any consumer subscribes.
 *
 * An idle consumer therefore resubscribes, and a departing consumer leaves one handled message unacknowledged. The
 * departing consumer acknowledges its other messages only after the stream ends, because the broker would otherwise
 * send it the next messages for their keys.
 */
export class KeySharedLosesMessages implements Rule {
  #waitMs = firstMs;
  #dueAt = now() + firstMs;
  #cameAt = Number.NEGATIVE_INFINITY;
  #hasWarned = false;
  #waiting: AbortController | undefined;
  /** The lowest offset whose acknowledgement is delayed. */
  #heldFrom = Number.POSITIVE_INFINITY;

  onMessage({ driver, options }: SessionView, message: DeliveredMessage): undefined {
    this.#waitMs = firstMs;
    this.#cameAt = now();
    this.#dueAt = this.#cameAt + firstMs;
    this.#waiting?.abort();
    if (!this.#hasWarned && offsetOf(message) > 0) {
      this.#hasWarned = true;
      const words = `key-shared subscription ${options.subscription} on reliable topic ${options.topic} can lose or delay messages on Danube 0.18 and earlier`;
      const how =
        'for per-key ordering, set "type" to exclusive and use "partitions" to divide the partitions among processes';
      driver.events.warn("KEY_SHARED_UNRELIABLE", `${words}; ${how}`, { options: ["type", "partitions"] });
    }
  }

  onTick(session: SessionView): void {
    // The next acknowledgement has the same effect, whereas a new stream may hand a running message to another consumer.
    const isBusy = (session.messages?.ledger.unhandled() ?? 0) > 0;
    if (now() >= this.#dueAt && !isBusy) {
      this.#waitMs = Math.min(longestMs, 2 * this.#waitMs);
      this.#dueAt = now() + this.#waitMs;
      session.renew();
    }
  }

  holdsAck({ message }: Delivery): boolean {
    return offsetOf(message) >= this.#heldFrom;
  }

  async leave({ messages }: SessionView): Promise<void> {
    this.#heldFrom = 0;
    if (messages?.ledger.open.size === 0 && now() - this.#cameAt < firstMs) {
      this.#waiting = new AbortController();
      await sleep(lastMessageMs, this.#waiting.signal);
    }
  }

  async close({ messages, driver, options }: SessionView): Promise<void> {
    this.#waiting?.abort();
    const loss = messages?.ledger.hasOffsets() && unhandledLoss(messages.ledger.open.values());
    if (loss) {
      const problem = `key-shared subscription ${options.subscription} on ${options.topicName} was closed and may have lost ${loss.count} unhandled message(s)`;
      const cause = "Danube 0.18 and earlier do not redeliver them to other consumers";
      driver.events.warn("MESSAGES_MISSED", `${problem} (${cause}); ${republishAdvice(loss)}`);
    }
    await sleep(endedMs);
    const remaining = messages?.ledger.current() ?? [];
    // An unhandled message stays unacknowledged anyway, so no handled one has to.
    this.#heldFrom = remaining.every(({ isHandled }) => isHandled)
      ? Math.max(...remaining.map(({ message }) => offsetOf(message)))
      : Number.POSITIVE_INFINITY;
    messages?.ledger.release();
    await driver.flush();
  }
}
