import { seekSubscription } from "../../gen/danube_admin/danube_admin_wire.ts";
import { DanubeError } from "../errors.ts";
import { describe } from "../lib/check.ts";
import { classOf } from "../lib/cross-realm.ts";
import { optionError } from "../lib/error-details.ts";
import { timeRangeOf } from "../protocol/topic-admin.ts";
import type { Ask } from "../wire/rpc.ts";

/**
 * A place in a reliable topic: the next message that is published, the oldest one that is kept, the first one that was published at a time or later
 * (by the clock of its producer), or an offset, which is not for partitioned topics.
 */
export type Position = "next" | "beginning" | Date | number;

export function checkPosition(name: string, position: unknown): asserts position is Position {
  const isDate = classOf(position) === "Date";
  const number = isDate ? Math.max(0, Number(position)) : position;
  if (position !== "next" && position !== "beginning" && !(Number.isSafeInteger(number) && (number as number) >= 0)) {
    throw optionError(name, `must be "next", "beginning", a valid Date or an offset, not ${describe(position)}`);
  }
}

export function offsetOfPartitions(topic: string): DanubeError {
  return new DanubeError(
    "TOPIC_CONFLICT",
    `each partition of ${topic} has offsets of its own: an offset is for one of them only`,
  );
}

/** Clients publish with milliseconds, and the administration speaks of nanoseconds. */
export function publishTimeOf(time: number): Date {
  return new Date(time > 1e17 ? time / 1e6 : time);
}

/** Moves a subscription of one partition, at its owner. Gives the offset that comes next. */
export async function seek(ask: Ask, topic: string, subscription: string, to: Position): Promise<number> {
  const { hasMessages, first, last, firstAt } = await timeRangeOf(ask, topic);
  const end = hasMessages || last > 0 ? last + 1 : 0;
  const move = async (place: { toOffset: bigint } | { toTimestampNs: bigint }) =>
    Number((await ask(seekSubscription, { topic, subscription, ...place })).resolvedOffset);
  if (typeof to === "object" && hasMessages && to > publishTimeOf(firstAt)) {
    // 0.17 takes milliseconds, whatever the field is called. A broker that takes nanoseconds shows it by going to the beginning, which skips nothing.
    const time = BigInt(to.getTime());
    const offset = await move({ toTimestampNs: time });
    return offset > first ? offset : move({ toTimestampNs: time * 1_000_000n });
  }
  if (typeof to === "number" && to > end) {
    // The broker would skip all messages until there.
    throw new DanubeError("TOPIC_CONFLICT", `${topic} has no offset ${to}: its next message gets ${end}`);
  }
  return move({ toOffset: BigInt(to === "next" ? end : typeof to === "number" ? Math.max(to, first) : first) });
}
