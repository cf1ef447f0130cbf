import { now } from "../../lib/time.ts";
import type { SessionView } from "./interfaces.ts";

/** Longer than the 3 s after which a broker takes the keys from a disconnected consumer. */
const initialDelayMs = 4_000;
const maxDelayMs = 60_000;

/**
 * A workaround for `key-shared-redelivers-late`. If a key-shared consumer dies without unacknowledged messages, the
 * next ones for its keys wait for a publish, an acknowledgement or a new stream. An idle consumer therefore reopens its
 * stream, at intervals that double.
 */
export class IdleKeyShared {
  #delayMs = initialDelayMs;
  #dueAt = now() + initialDelayMs;

  onMessage(): void {
    this.#delayMs = initialDelayMs;
    this.#dueAt = now() + initialDelayMs;
  }

  onTick(session: SessionView): void {
    const isIdle = !session.messages?.ledger.unacked.size;
    // A non-reliable topic has no messages that could wait.
    if (now() >= this.#dueAt && isIdle && session.dispatch !== "non-reliable") {
      this.#delayMs = Math.min(maxDelayMs, 2 * this.#delayMs);
      this.#dueAt = now() + this.#delayMs;
      session.renew();
    }
  }
}
