import { awaitOptional, optionalTimeoutMs } from "../../cluster/operations/optional-query.ts";
import type { Owner } from "../../cluster/routing/ownership.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { attemptCheck } from "../../provisioning/cursors/cursor-calls.ts";
import { isCaughtUp, seekToCut } from "../../provisioning/cursors/cut-log.ts";
import type { CursorAccess, SessionView } from "./interfaces.ts";

/**
 * Repairs a cursor that a failover before the consumer's start may have left ahead of the log. Resolves with the end of
 * such a log, and never rejects. Call it before the first Subscribe.
 */
export async function repairStartingCursor(
  session: SessionView,
  { admin, options: { createTimeoutMs } }: CursorAccess,
  owner: Owner,
  parentSignal: AbortSignal,
): Promise<number | undefined> {
  const { topicName, subscription } = session.options;
  const { signal, end: endLimit } = timeLimit(createTimeoutMs / 2, parentSignal);
  const calls = admin.cursorCalls(topicName, signal);

  /** On a healthy topic, the first call settles this, and for a new subscription the second. */
  async function mayBeAhead(): Promise<boolean> {
    return (
      !(await awaitOptional(calls.isLoaded(subscription), optionalTimeoutMs(createTimeoutMs), signal)) &&
      (await admin.isListed(topicName, signal)) &&
      (await isCaughtUp(calls, subscription)) &&
      (await session.resolveDispatch(signal, owner.target)) !== "non-reliable"
    );
  }

  const isSuspect = await mayBeAhead().catch(() => false);
  const end = isSuspect ? await attemptCheck(() => seekToCut(calls, subscription), signal) : undefined;
  endLimit();
  return end;
}
