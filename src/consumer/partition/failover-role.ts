// A failover subscription makes the first consumer that connects the active one, and does not tell it.

import type { Owner } from "../../cluster/routing/ownership.ts";
import { delay, sleep } from "../../lib/timers.ts";
import type { SessionView } from "./interfaces.ts";

/** The time within which the broker starts to redeliver to an active consumer, even on a slow link. */
const redeliveryTimeoutMs = 3_000;
/** How long a session leaves the first Subscribe to a replica. It exceeds the default backoff. */
export const replicaWaitMs = 3_000;

/** Has a consumer that was receiving nothing return after the active one, which may be in the middle of a job. */
export async function yieldToActive(session: SessionView, owner: Owner, signal: AbortSignal): Promise<void> {
  const { admin, topicName } = session.options;
  if ((await session.resolveDispatch(signal, owner.target)) !== "non-reliable") {
    const diagnosis = await admin?.diagnose(topicName, signal);
    await (diagnosis?.status === "caught_up" ? undefined : sleep(replicaWaitMs, signal));
  }
}

/**
 * The only sign that another consumer has been promoted during a reconnection is that the messages do not return on the
 * new stream. Those that wait must therefore return before they start, and the others are marked as lost after a while.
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
