import { seekSubscription } from "../../gen/danube_admin/danube_admin_wire.ts";
import {
  fetchStoredRange,
  readStoredMessages,
  rejectHiddenEnd,
  type StoredRange,
} from "../cluster/operations/stored-log.ts";
import { DanubeError } from "../errors.ts";
import { describe } from "../lib/check.ts";
import { classOf } from "../lib/cross-realm.ts";
import { optionError } from "../lib/error-details.ts";
import { errorText } from "../lib/user-callbacks.ts";
import type { RpcInvoker } from "../wire/rpc.ts";

/**
 * A position in a reliable topic.
 *
 * - `"next"`: the next message to be published.
 * - `"beginning"`: the oldest stored message.
 * - A `Date`: the first message published at or after that time, according to the producer's clock.
 * - A number: an offset. Not supported for partitioned topics.
 */
export type Position = "next" | "beginning" | Date | number;

export function checkPosition(name: string, position: unknown): asserts position is Position {
  const isDate = classOf(position) === "Date";
  const numericValue = isDate ? Math.max(0, Number(position)) : position;
  if (
    position !== "next" &&
    position !== "beginning" &&
    !(Number.isSafeInteger(numericValue) && (numericValue as number) >= 0)
  ) {
    throw optionError(name, `must be "next", "beginning", a valid Date or an offset; received ${describe(position)}`);
  }
}

export function partitionedOffsetError(topic: string, fix: string): DanubeError {
  return new DanubeError(
    "TOPIC_CONFLICT",
    `cannot use an offset with partitioned topic ${topic}: offsets are per partition; ${fix}`,
  );
}

/** Converts a publish time to a `Date`. Clients send milliseconds, but the admin API declares nanoseconds. */
export function publishTimeOf(time: number): Date {
  return new Date(time > 1e17 ? time / 1e6 : time);
}

/** Moves a subscription's cursor on the owner of one partition. Returns the next offset. */
export async function seek(invoke: RpcInvoker, topic: string, subscription: string, target: Position): Promise<number> {
  const reported = await fetchStoredRange(invoke, topic);
  const range = dependsOnEnd(target, reported) ? await rejectHiddenEnd(invoke, topic, reported) : reported;
  const { first, end, firstAt = 0 } = range;
  const move = async (position: { toOffset: bigint } | { toTimestampNs: bigint }) =>
    Number((await invoke(seekSubscription, { topic, subscription, ...position })).resolvedOffset);

  if (typeof target === "object" && end > 0 && target > publishTimeOf(firstAt)) {
    // Brokers compare this field with publish times, which are milliseconds.
    const offset = await move({ toTimestampNs: BigInt(target.getTime()) });
    if (offset < end || (range.lastAt !== undefined && publishTimeOf(range.lastAt) < target)) {
      return offset;
    }
    // A broker whose search times out moves the cursor to the end. Rewind first, so that no message is skipped if the
    // client-side search also fails.
    await move({ toOffset: BigInt(first) });
    const foundOffset = await searchByTime(invoke, topic, target, range).catch((cause) => {
      const problem = `could not find the offset of ${target.toISOString()} in ${topic} (${errorText(cause)})`;
      const message = `${problem}; subscription ${subscription} was moved to the beginning, so seek to an offset instead`;
      throw new DanubeError("UNAVAILABLE", message, { cause, retryable: false });
    });
    return move({ toOffset: BigInt(foundOffset) });
  }
  if (typeof target === "number" && target > end) {
    // After a seek past the end, the broker would skip all new messages until it reaches the requested offset.
    const problem = `offset ${target} is out of range: the next offset of ${topic} is ${end}`;
    throw new DanubeError("TOPIC_CONFLICT", `${problem}; use an offset of at most ${end}`);
  }
  return move({
    toOffset: BigInt(target === "next" ? end : typeof target === "number" ? Math.max(target, first) : first),
  });
}

function dependsOnEnd(target: Position, { end, firstAt = 0 }: StoredRange): boolean {
  if (typeof target === "string") {
    return target === "next";
  }
  return typeof target === "number" ? target > end : target > publishTimeOf(firstAt);
}

/** Finds the first message that was published at `time` or later, with a binary search. */
async function searchByTime(
  invoke: RpcInvoker,
  topic: string,
  time: Date,
  { first, end }: StoredRange,
): Promise<number> {
  let low = first;
  let high = end;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const [{ offset, publishTime }] = await readStoredMessages(invoke, topic, middle, 1);
    if (publishTimeOf(Number(publishTime)) < time) {
      low = Number(offset) + 1;
    } else {
      high = middle;
    }
  }
  return low;
}
