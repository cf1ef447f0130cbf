// Reads the waiting dead letters from the log, which changes nothing, and uses up none of their deliveries.

import type { Admin, PeekedMessage } from "../../admin/admin.ts";
import type { Danube } from "../../client/danube.ts";
import { findLetterLogs } from "../../client/replay-topics.ts";
import { withoutPartition } from "../../cluster/names/topic-name.ts";
import { deadLetterSubscription, hasIntentSuffix } from "../../consumer/dead-letters/letter-topic.ts";
import { noDeadLettersError } from "../../replay/republisher.ts";
import { deadLetterAttribute } from "../../wire/attributes.ts";
import { findOriginalId } from "../../wire/broker-copies.ts";
import { readCustomId } from "../../wire/deduplication-id.ts";
import { type FirstPosition, firstPositionOf } from "../../wire/replay-copy.ts";

/** Bounds the payloads that are in memory. */
const pageSize = 100;
const maxCursorReads = 5;

/** A stored dead letter, which may be a copy of another one. */
export interface WaitingLetter {
  /** The `id` of the original message, or else the dead letter's first position. */
  readonly id: string;
  readonly offset: number;
  readonly first: FirstPosition;
  /** The original topic or partition. */
  readonly origin: string;
  readonly subscription: string;
  readonly reason: string | undefined;
}

/** The waiting dead letters of one topic or partition, in the order of their offsets. */
export interface Backlog {
  readonly name: string;
  readonly letters: readonly WaitingLetter[];
}

/** Reads the dead letters of every topic and partition that `topic` covers. */
export async function readBacklogs(
  danube: Danube,
  admin: Admin,
  topic: string,
  signal?: AbortSignal,
): Promise<Backlog[]> {
  const names = await findLetterLogs(danube, topic, signal);
  return Promise.all(names.map(async (name) => ({ name, letters: await readBacklog(admin, name) })));
}

async function readBacklog(admin: Admin, name: string): Promise<WaitingLetter[]> {
  const { cursor, end, hasSubscription } = await findCursor(admin, name);
  const letters: WaitingLetter[] = [];
  for (let from = cursor; from < end;) {
    const page = await admin.topics.peek(name, { from, limit: Math.min(pageSize, end - from) });
    letters.push(...page.flatMap((message) => readLetter(message) ?? []));
    if (letters.length === 0 && !hasSubscription && !hasIntentSuffix(name)) {
      throw noDeadLettersError(withoutPartition(name));
    }
    from = (page.at(-1)?.offset ?? end) + 1;
  }
  return letters;
}

/** `cursor` is the offset of the oldest unacknowledged message, and `end` that of the next one to be stored. */
export async function findCursor(
  { topics, subscriptions }: Admin,
  name: string,
): Promise<{ cursor: number; end: number; hasSubscription: boolean }> {
  const readEnd = async () => ((await topics.timeRange(name))[0]?.last?.offset ?? -1) + 1;
  // Brokers report only the distance from the end, so a new message makes the cursor seem earlier than it is.
  for (let reads = 1, end = await readEnd(); ; reads++) {
    const [diagnosis] = await subscriptions.explain(name, deadLetterSubscription);
    const hasSubscription = diagnosis?.status !== "subscription_not_found";
    const cursor = hasSubscription ? Math.max(0, end - (diagnosis?.backlog ?? 0)) : 0;
    const latestEnd = await readEnd();
    if (latestEnd === end || reads === maxCursorReads) {
      return { cursor, end: latestEnd, hasSubscription };
    }
    end = latestEnd;
  }
}

/** Returns `undefined` if the message is not a dead letter. */
function readLetter({ topic: name, offset, attributes, publishedAt }: PeekedMessage): WaitingLetter | undefined {
  const { [deadLetterAttribute.topic]: origin, [deadLetterAttribute.subscription]: subscription } = attributes;
  if (origin === undefined || subscription === undefined) {
    return undefined;
  }
  const copyId = readCustomId(attributes, withoutPartition(name), publishedAt.getTime());
  const first = firstPositionOf({ id: copyId, offset, publishedAt, attributes });
  const id = findOriginalId(attributes) ?? `${name}:${first.offset}`;
  return { id, offset, first, origin, subscription, reason: attributes[deadLetterAttribute.reason] };
}

/** Returns each dead letter once, however many copies it has, oldest first. */
export function distinctLetters(backlogs: readonly Backlog[]): WaitingLetter[] {
  return backlogs
    .flatMap(({ letters }) => [...new Map(letters.map((each) => [JSON.stringify(each.first), each])).values()])
    .sort((a, b) => a.first.time - b.first.time || a.first.offset - b.first.offset);
}
