// A workaround for `cursor-is-stored-late`, for a client that starts after a failover. Suppose that 100 of 500 messages
// were exported, and that a cursor is at 500. The new log ends at 100, so the subscription would skip 400 messages, but
// reads like one that is up to date. A seek to 100 repairs that cursor, and does not move one that is up to date.

import { type CursorCalls, findExportAtEnd, isRecent } from "./cursor-calls.ts";

/**
 * Moves a subscription to the end of the log if its owner has not loaded it, it has no backlog, and a failover may have
 * cut the log. Resolves with the end of such a log.
 *
 * The seek also unloads the subscription if another client has loaded it meanwhile, and the next Subscribe then skips a
 * first message that it overlaps. Producers that start together would lose theirs, so one that sends must not call this.
 */
export async function seekToCut(calls: CursorCalls, subscription: string): Promise<number | undefined> {
  const end = await findCut(calls);
  // The end was read first, so the seek skips nothing. `isLoaded` comes last, so that it repeats nothing either.
  if (end !== undefined && (await isCaughtUp(calls, subscription)) && !(await calls.isLoaded(subscription))) {
    await seekToEnd(calls, subscription, end);
  }
  return end;
}

export async function isCaughtUp(calls: CursorCalls, subscription: string): Promise<boolean> {
  return (await calls.diagnose(subscription))?.status === "caught_up";
}

/** Returns the end of a log that looks as if a failover had cut it. A recent export is that of a handover. */
async function findCut(calls: CursorCalls): Promise<number | undefined> {
  const exported = await findExportAtEnd(calls);
  if (!exported || isRecent(exported)) {
    return undefined;
  }
  const { end, isEndAssumed } = exported;
  // After a restart, a hidden end can be far past the export, and a seek would repeat everything in between.
  // One slow response proves nothing, so the peek gets a second attempt.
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
