// Reads a topic's log through the admin API. Brokers abandon any read that takes more than 150 ms, which can happen
// with object storage, and respond as if there were no message. Every read in this module is therefore checked and
// retried.

import { getTopicTimeRange, type PeekedMessage, peekMessages } from "../../../gen/danube_admin/danube_admin_wire.ts";
import { DanubeError } from "../../errors.ts";
import { sleep } from "../../lib/timers.ts";
import type { RpcInvoker } from "../../wire/rpc.ts";
import { isUnavailableFeature } from "./admin-query.ts";

const maxAttempts = 4;
const retryDelayMs = 100;

/** The offsets and publish times of the oldest and newest message of a topic or partition. */
export interface StoredRange {
  /** The offset that the next message will receive, or 0 if the log is empty. */
  end: number;
  /** The offset of the oldest message, or 0 if the broker could not read it. */
  first: number;
  /**
   * The publish time of the oldest message, or `undefined` if the log is empty or the broker could not read the
   * message.
   */
  firstAt: number | undefined;
  lastAt: number | undefined;
}

/** Makes a single attempt, so it takes less time than `fetchStoredRange` and may lack more. */
export async function sampleStoredRange(query: RpcInvoker, name: string): Promise<StoredRange> {
  const { hasMessages, minOffset, maxOffset, ...times } = await query(getTopicTimeRange, { name });
  return {
    end: hasMessages || maxOffset > 0n ? Number(maxOffset) + 1 : 0,
    first: Number(minOffset),
    firstAt: Number(times.earliestPublishTime) || undefined,
    lastAt: Number(times.latestPublishTime) || undefined,
  };
}

/** @param isLocal Whether the log is known to have no part in object storage, which a second read might find. */
export async function fetchStoredRange(query: RpcInvoker, name: string, isLocal = false): Promise<StoredRange> {
  for (let attempt = 1; ; attempt++) {
    const range = await sampleStoredRange(query, name);
    const isConfirmed = !mayHideEnd(range) || attempt > 1;
    const isEmpty = range.end === 0 || (isLocal && range.firstAt === undefined && range.lastAt === undefined);
    if (isEmpty || (range.firstAt !== undefined && isConfirmed) || attempt === maxAttempts) {
      return range;
    }
    if (range.firstAt === undefined) {
      await sleep(retryDelayMs * attempt);
    }
  }
}

/** Whether `end` is wrong, because the newest message has come from the write buffer, which reports every offset as 0. */
export function lacksOffsets({ end, first, firstAt, lastAt }: StoredRange): boolean {
  return end > 0 && end <= first + 1 && firstAt !== lastAt;
}

/**
 * Whether `end` may be wrong. A broker that cannot read the newest message in time reports the oldest one instead, which
 * looks like a log of one message. It has to read a log from its start, unless the topic has had a send since it was loaded.
 */
export function mayHideEnd({ first, end, firstAt }: Pick<StoredRange, "first" | "end" | "firstAt">): boolean {
  return end === first + 1 && firstAt !== undefined;
}

/** Like `fetchStoredRange`, but rejects if the broker is found to hide the end of the log. */
export async function fetchWholeRange(query: RpcInvoker, topic: string): Promise<StoredRange> {
  return rejectHiddenEnd(query, topic, await fetchStoredRange(query, topic));
}

/** Like `confirmEnd`, but takes the range at its word if the client may not read messages. */
export function rejectHiddenEnd(query: RpcInvoker, topic: string, range: StoredRange): Promise<StoredRange> {
  return confirmEnd(query, topic, range).catch((error) =>
    isUnavailableFeature(error) ? range : Promise.reject(error),
  );
}

/** Rejects if a peek shows that the broker hides the end of the log. That needs `ReadPayload`. */
export async function confirmEnd(query: RpcInvoker, topic: string, range: StoredRange): Promise<StoredRange> {
  if (!mayHideEnd(range) || (await readStoredMessages(query, topic, range.first, 2)).length === 1) {
    return range;
  }
  // The second message may have just been sent.
  const latest = await fetchStoredRange(query, topic);
  if (mayHideEnd(latest)) {
    const message = `the broker could not read the end of ${topic} in time; try again after the topic's next message`;
    throw new DanubeError("UNAVAILABLE", message, { retryable: false });
  }
  return latest;
}

/** Reads between one and `count` messages. The log must have a message at `offset` or later. */
export async function readStoredMessages(
  query: RpcInvoker,
  topic: string,
  offset: number,
  count: number,
): Promise<[PeekedMessage, ...PeekedMessage[]]> {
  for (let attempt = 1; attempt <= maxAttempts; attempt++) {
    const { messages } = await query(peekMessages, { topic, startOffset: BigInt(offset), count });
    const [first, ...rest] = messages;
    if (first) {
      return [first, ...rest];
    }
    await sleep(retryDelayMs * attempt);
  }
  const message = `the broker could not read ${topic} at offset ${offset} in time; its storage may be slow`;
  throw new DanubeError("UNAVAILABLE", message, { retryable: false });
}
