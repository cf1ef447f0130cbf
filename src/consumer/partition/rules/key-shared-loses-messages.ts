import { sleep } from "../../../lib/sleep.ts";
import { now } from "../../../lib/time.ts";
import type { DeliveredMessage } from "../../../wire/delivered-message.ts";
import { type Delivery, offsetOf } from "../../delivery.ts";
import { endedMs } from "../consumer-stream.ts";
import type { SessionView } from "../ports.ts";
import type { Rule } from "./rule.ts";

/** When a consumer that gets no messages subscribes again: the first time is about when the broker has forgotten some. */
const firstMs = 4_000;
const longestMs = 60_000;
/** How long a consumer that leaves waits for a message to leave open. */
const lastMessageMs = 1_000;

/**
 * Danube up to 0.18 gives the open messages of a key-shared consumer that has gone to no other one. If it had none open, the broker forgets the
 * next ones of its keys, until any consumer subscribes. So an idle consumer subscribes again, and one that goes leaves one finished message open. It
 * acknowledges the others after the end of the stream, since the broker would send the next ones of their keys.
 */
export class KeySharedLosesMessages implements Rule {
  #waitMs = firstMs;
  #dueAt = now() + firstMs;
  #cameAt = Number.NEGATIVE_INFINITY;
  #hasWarned = false;
  #waiting: AbortController | undefined;
  /** Acknowledgements from this offset on are held. */
  #heldFrom = Number.POSITIVE_INFINITY;

  onMessage({ driver, options }: SessionView, message: DeliveredMessage): undefined {
    this.#waitMs = firstMs;
    this.#cameAt = now();
    this.#dueAt = this.#cameAt + firstMs;
    this.#waiting?.abort();
    if (!this.#hasWarned && offsetOf(message) > 0) {
      this.#hasWarned = true;
      const words = `the subscription ${options.subscription} of the reliable topic ${options.topic} is key-shared: brokers up to 0.18 lose messages of it, or hold them back`;
      const how =
        '"type" exclusive, with a share of the "partitions" for each process, keeps the order of keys without that';
      driver.events.warn("KEY_SHARED_UNRELIABLE", `${words}; ${how}`, { options: ["type", "partitions"] });
    }
  }

  onTick(session: SessionView): void {
    if (now() >= this.#dueAt) {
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
    if (messages?.ledger.hasOffsets() && messages.ledger.unhandled() > 0) {
      const words = `${options.topicName}: the key-shared subscription ${options.subscription} was closed before ${messages.ledger.unhandled()} messages were handled`;
      driver.events.warn("MESSAGES_MISSED", `${words}; brokers up to 0.18 give them to no other consumer`);
    }
    await sleep(endedMs);
    const finished = messages?.ledger.current().filter(({ isHandled }) => isHandled) ?? [];
    this.#heldFrom = Math.max(...finished.map(({ message }) => offsetOf(message)));
    messages?.ledger.release();
    await driver.flush();
  }
}
