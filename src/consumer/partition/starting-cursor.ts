// A workaround for `cursor-is-stored-late`, for a consumer that starts after a failover. Suppose that 100 of 500 messages
// were exported, and that the cursor is at 500. The new log ends at 100, so the subscription would skip 400 messages, but
// reads like one that is up to date. A seek to 100 repairs that cursor, and does not move one that is up to date.

import { awaitOptional, optionalTimeoutMs } from "../../cluster/operations/optional-query.ts";
import type { Owner } from "../../cluster/routing/ownership.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { attemptCheck, type CursorCalls, findExportAtEnd, isRecent } from "../../provisioning/cursors/cursor-calls.ts";
import type { CursorAccess, SessionView } from "./interfaces.ts";

/**
 * Moves the subscription to the end of the log if its owner has not loaded it, it has no backlog, and the log may have
 * been cut by a failover. Resolves with that end, or else with `undefined`. Call it before the first Subscribe.
 *
 * The seek also unloads the subscription if another client has loaded it meanwhile, and the next Subscribe then skips a
 * first message that it overlaps. Producers that start together would lose theirs, so only a consumer takes this risk.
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
  const isCaughtUp = async () => (await calls.diagnose(subscription))?.status === "caught_up";

  async function mayBeAhead(): Promise<boolean> {
    const isLoaded = await awaitOptional(calls.isLoaded(subscription), optionalTimeoutMs(createTimeoutMs), signal);
    return (
      !isLoaded && (await isCaughtUp()) && (await session.resolveDispatch(signal, owner.target)) !== "non-reliable"
    );
  }

  async function repair(): Promise<number | undefined> {
    const end = await findCut(calls);
    // The end was read first, so the seek skips nothing. `isLoaded` comes last, so that it repeats nothing either.
    if (end !== undefined && (await isCaughtUp()) && !(await calls.isLoaded(subscription))) {
      await seekToEnd(calls, subscription, end);
    }
    return end;
  }

  const end = (await mayBeAhead().catch(() => false)) ? await attemptCheck(repair, signal) : undefined;
  endLimit();
  return end;
}

/** Returns the end of a log that looks as if a failover had cut it. A recent export is that of a handover. */
async function findCut(calls: CursorCalls): Promise<number | undefined> {
  const exported = await findExportAtEnd(calls);
  if (!exported || isRecent(exported)) {
    return undefined;
  }
  const { end, isEndAssumed } = exported;
  // After a restart, a hidden end can be far past the export, and a seek would repeat everything in between.
  const isAtMostEnd = async () => (await calls.isPastEnd(end)) || calls.isPastEnd(end);
  return !isEndAssumed || ((await isAtMostEnd()) && !(await calls.isPastEnd(end - 1))) ? end : undefined;
}

async function seekToEnd(calls: CursorCalls, subscription: string, end: number): Promise<void> {
  const hasMoved = await calls.seek(subscription, end);
  // With local storage, a move makes a log of one message look empty. A cursor before it would block the subscription.
  if (hasMoved && end === 0 && (await calls.diagnose(subscription))?.backlog) {
    const range = await calls.sampleRange();
    if (range && (range.first === 1 || range.firstAt === undefined)) {
      await calls.seek(subscription, 1);
    }
  }
}
