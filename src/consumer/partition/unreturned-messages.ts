import { delay } from "../../lib/timers.ts";
import type { SessionView } from "./interfaces.ts";

/** The time within which the broker starts to redeliver to an active consumer, even on a slow link. */
const redeliveryTimeoutMs = 3_000;

/**
 * A failover subscription promotes another name while a consumer reconnects, and does not tell the consumer. The only
 * sign is that its messages do not return on the new stream. Those that wait must therefore return before they start,
 * and the others are marked as lost after a while.
 *
 * Call this for a new stream only if the log is intact. Otherwise, the consumer may hold the only copies.
 */
export function giveUpUnreturnedMessages(session: SessionView): void {
  const { stream, messages } = session;
  const held = messages?.ledger.currentDeliveries() ?? [];
  if (held.length === 0) {
    return;
  }
  if (session.dispatch === "reliable") {
    session.markLost(held.filter(({ attempts }) => attempts === 0));
  }
  delay(() => {
    const isIdle = stream === session.stream && !stream?.result && messages?.ledger.currentDeliveries().length === 0;
    if (isIdle && session.dispatch === "reliable") {
      session.markLost(held.filter(({ isHandled }) => !isHandled));
    }
  }, redeliveryTimeoutMs);
}
