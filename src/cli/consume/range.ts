import type { Admin } from "../../admin/admin.ts";
import type { Position } from "../../admin/seek.ts";
import { partitionName } from "../../cluster/names/topic-name.ts";
import { brokerTopicName } from "../../cluster/topics/partition-layout.ts";
import type { Message } from "../../consumer/message.ts";
import type { Values } from "../options.ts";
import { printError } from "../output.ts";
import { parsePosition } from "../position.ts";
import { parseInteger, UsageError } from "../usage.ts";

export const rangeOptions = {
  from: {
    type: "string",
    value: "WHERE",
    help: "start position of a new subscription: beginning, a timestamp (2026-12-01T10:00Z), an age (10m), or an offset",
    heading: "Stored messages",
  },
  last: { type: "string", value: "N", help: "start with the last N messages of each partition" },
  "until-end": { type: "boolean", help: "exit after reaching the current end of the topic" },
} as const;

export interface MessageRange {
  from: Position | undefined;
  last: number | undefined;
  untilEnd: boolean;
}

export function parseRange(values: Values<typeof rangeOptions>, isTemporary: boolean): MessageRange {
  const { from, last, "until-end": untilEnd = false } = values;
  if (last !== undefined && (from !== undefined || !isTemporary)) {
    throw new UsageError("--last cannot be used with --from or --subscription");
  }
  if (untilEnd && isTemporary && (from ?? last) === undefined) {
    throw new UsageError(
      "--until-end requires --from, --last or --subscription: a new subscription starts at the end of the topic",
    );
  }
  return {
    from: from === undefined ? undefined : parsePosition("from", from),
    last: parseInteger("last", last, 1),
    untilEnd,
  };
}

/** Detects the end of the range for `--until-end`. */
export interface RangeEnd {
  /** Called for each message. Returns whether it is the last one in the range. */
  isLast(message: Message<unknown>): boolean;
  /**
   * Queries the broker to check whether the subscription has reached the end. This is needed because the last message
   * never arrives if it has expired or was delivered to another consumer.
   */
  isCaughtUp(idleMs: number): Promise<boolean>;
}

/**
 * Idle time after which `--until-end` exits without confirmation from the broker. Brokers report no backlog if the
 * subscription name contains a slash, and another consumer may hold the last messages.
 */
const staleAfterMs = 10_000;

type WithAdmin = <T>(callback: (admin: Admin) => Promise<T>) => Promise<T>;
type SubscriptionTarget = { topic: string; subscription: string; partitions: number[] | undefined };

/**
 * Moves the subscription's cursor if `--last` is set, and records the end offsets that `--until-end` needs. Must be
 * called before the subscription is opened.
 *
 * Moving the cursor creates the subscription, so even a temporary one remains if `subscribe` then fails.
 */
export async function prepareRange(
  withAdmin: WithAdmin,
  { topic, subscription, partitions }: SubscriptionTarget,
  { last, untilEnd }: MessageRange,
): Promise<RangeEnd | undefined> {
  const endOffsets = new Map<string, number>();
  if (last !== undefined || untilEnd) {
    await withAdmin(async ({ topics, subscriptions }) => {
      const isSelected = (name: string) =>
        partitions?.some((partition) => partitionName(topic, partition) === name) ?? true;
      for (const range of (await topics.timeRange(topic)).filter((entry) => isSelected(entry.topic))) {
        if (range.last) {
          endOffsets.set(range.topic, range.last.offset);
        }
        if (last !== undefined) {
          await subscriptions.seek(range.topic, subscription, Math.max(0, (range.last?.offset ?? 0) + 1 - last));
        }
      }
    });
  }
  const end: RangeEnd = {
    isLast({ partition, offset = 0 }) {
      const name = brokerTopicName(topic, partition);
      if (offset >= (endOffsets.get(name) ?? 0)) {
        endOffsets.delete(name);
      }
      return endOffsets.size === 0;
    },
    async isCaughtUp(idleMs) {
      const diagnoses = await withAdmin(({ subscriptions }) => subscriptions.explain(topic, subscription));
      const lagging = diagnoses.filter(
        (diagnosis) => diagnosis.status !== "caught_up" && endOffsets.has(diagnosis.topic),
      );
      if (lagging.length > 0 && idleMs >= staleAfterMs) {
        const names = lagging.map((diagnosis) => diagnosis.topic).join(", ");
        printError(
          `danube: no message for ${staleAfterMs / 1_000} s; exiting, although the broker has not confirmed the end of ${names}`,
        );
      }
      return lagging.length === 0 || idleMs >= staleAfterMs;
    },
  };
  return untilEnd ? end : undefined;
}
