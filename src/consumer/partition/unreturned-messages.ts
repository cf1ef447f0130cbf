import { delay } from "../../lib/timers.ts";
import type { SessionView } from "./interfaces.ts";

/** The time within which the broker starts to redeliver to an active consumer, even on a slow link. */
const redeliveryTimeoutMs = 3_000;

/**
 * A failover subscription promotes another name while a consumer reconnects, and does not tell the consumer. The only
 * sign is that its messages do not return on the new stream. They are then marked as lost.
 *
 * Call this when the same consumer has opened a new stream. A new consumer may hold the only copies from a lost log.
 */
export function giveUpUnreturnedMessages(session: SessionView): void {
  const { stream, messages } = session;
  const held = messages?.ledger.currentDeliveries() ?? [];
  if (held.length === 0) {
    return;
  }
  delay(() => {
    const isIdle = stream === session.stream && !stream?.result && messages?.ledger.currentDeliveries().length === 0;
    if (isIdle && session.dispatch === "reliable") {
      session.markLost(held.filter(({ isHandled }) => !isHandled));
    }
  }, redeliveryTimeoutMs);
}
