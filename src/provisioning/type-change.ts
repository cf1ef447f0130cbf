// The first Subscribe after a load sets a subscription's type. Only a seek unloads a subscription and keeps it.

import { shellCommand } from "../lib/shell-command.ts";
import { seekCommand } from "./cursors/cursor-calls.ts";

/**
 * The largest backlog that is safe to seek with. After a move, a subscription that is loaded again skips to the broker's
 * cache (`late-subscription-skips-backlog`). Half of that cache leaves room for concurrent sends.
 */
const maxSeekBacklog = 512;

/** Where a subscription stands in one topic or partition. */
export interface BacklogStart {
  readonly topicName: string;
  /** The offset of its oldest unacknowledged message. */
  readonly cursor: number;
  readonly backlog: number;
}

/**
 * Describes how to change the type of a subscription without losing its backlog.
 *
 * @param positions Those of the affected partitions, if they are known.
 */
export function typeChangeProcedure(
  topicName: string,
  subscription: string,
  positions?: readonly BacklogStart[] | "non-reliable",
): string {
  const list = 'set the same "type" wherever the subscription is listed';
  if (positions === "non-reliable") {
    const command = shellCommand("danube-js subscriptions unsubscribe", [topicName, subscription]);
    return `to change the type, ${list}, stop its consumers, and run \`${command}\``;
  }
  const start = `to change the type and keep the backlog, ${list}`;
  const stop = "stop any consumers of another type";
  if (positions?.every(({ backlog }) => backlog <= maxSeekBacklog)) {
    const commands = positions.map(({ topicName, cursor }) => seekCommand(topicName, subscription, cursor));
    return `${start}, ${stop}, and run \`${commands.join(" && ")}\` before the backlog exceeds ${maxSeekBacklog} messages`;
  }
  const drain = `drain the backlog to at most ${maxSeekBacklog} messages per partition with the current type`;
  const command = seekCommand(topicName, subscription, "TIME");
  return `${start}, ${drain}, ${stop}, and run \`${command}\` with a time just before the oldest unhandled message`;
}
