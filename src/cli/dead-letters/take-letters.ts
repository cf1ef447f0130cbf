// A broker stores only a cursor, so a dead letter that was acknowledged out of order would return after its restart.
// The dead letters ahead of a chosen one therefore move to the end of their topic.

import process from "node:process";
import type { Admin } from "../../admin/admin.ts";
import type { Danube } from "../../client/danube.ts";
import { readLetters } from "../../client/replay-reader.ts";
import type { LetterStep } from "../../client/replay-run.ts";
import { partitionIndexOf, withoutPartition } from "../../cluster/names/topic-name.ts";
import { deadLetterSubscription } from "../../consumer/dead-letters/letter-topic.ts";
import { DanubeError } from "../../errors.ts";
import { cliName } from "../invocation.ts";
import { createProgress } from "../progress.ts";
import { type Backlog, findCursor, readBacklogs, type WaitingLetter } from "./waiting-letters.ts";

export interface Selection {
  readonly topic: string;
  /** `undefined` chooses every dead letter that is waiting now. */
  readonly ids: readonly string[] | undefined;
  readonly signal: AbortSignal;
  /** The step for a chosen dead letter. */
  readonly take: LetterStep;
  /** The step for any other one that is ahead of a chosen one. */
  readonly keep: LetterStep;
}

/** Removes the chosen dead letters and their copies from the subscription. Checks the IDs before it changes anything. */
export async function takeLetters(danube: Danube, admin: Admin, selection: Selection): Promise<void> {
  const { topic, ids, signal, take, keep } = selection;
  const backlogs = await readBacklogs(danube, admin, topic, signal);
  checkIds(topic, backlogs, ids ?? []);
  const chosenIds = ids && new Set(ids);
  const isChosen = ({ id }: WaitingLetter): boolean => chosenIds?.has(id) ?? true;
  const plans = backlogs
    .map(({ name, letters }) => ({ name, letters: letters.slice(0, letters.findLastIndex(isChosen) + 1) }))
    .filter(({ letters }) => letters.length > 0);
  const total = plans.reduce((sum, { letters }) => sum + letters.length, 0);
  const progress = createProgress(process.stderr);
  let [done, bytes] = [0, 0];

  async function advance({ name, letters }: Backlog): Promise<void> {
    const last = (letters.at(-1) as WaitingLetter).offset;
    const chosen = new Set(letters.filter(isChosen).map(({ offset }) => offset));
    // Redeliveries can arrive out of order, so the last offset does not prove that the others have been read.
    const unread = new Set(letters.map(({ offset }) => offset));
    const partition = partitionIndexOf(name);
    await readLetters(danube, {
      topic: withoutPartition(name),
      partitions: partition === undefined ? undefined : [partition],
      signal,
      stays: ({ offset = 0 }) => offset > last,
      async take(letter) {
        const { offset = 0 } = letter;
        await (chosen.has(offset) ? take(letter) : keep(letter));
        done += Number(unread.delete(offset));
        bytes += letter.bytes.length;
        progress.update(done, bytes, done / total);
      },
      isComplete: () => unread.size === 0,
    });
    if (signal.aborted) {
      return;
    }
    // The client drops some duplicates by itself, so one copy of each chosen dead letter is enough.
    const takenIds = new Set(letters.filter(({ offset }) => !unread.has(offset)).map(({ id }) => id));
    const isMissed = letters.some((letter) => isChosen(letter) && !takenIds.has(letter.id));
    if (isMissed || (await findCursor(admin, name)).cursor <= last) {
      throw notReachedError(name);
    }
  }

  try {
    for (const plan of plans) {
      if (!signal.aborted) {
        await advance(plan);
      }
    }
  } finally {
    progress.clear();
  }
}

function checkIds(topic: string, backlogs: readonly Backlog[], ids: readonly string[]): void {
  const known = new Set(backlogs.flatMap(({ letters }) => letters.map(({ id }) => id)));
  const unknown = ids.filter((id) => !known.has(id)).map((id) => JSON.stringify(id));
  if (unknown.length > 0) {
    const problem = `dead letter not found, so nothing was changed: ${topic} has none with the ID ${unknown.join(" or ")}`;
    throw new Error(`${problem}; run \`${cliName} dead-letters list ${topic}\` for the IDs`);
  }
}

function notReachedError(name: string): DanubeError {
  const problem = `some dead letters of ${name} were not delivered or not acknowledged`;
  const fix = `stop other consumers of its subscription "${deadLetterSubscription}", list the dead letters, and try again`;
  return new DanubeError("UNAVAILABLE", `${problem}; ${fix}`);
}
