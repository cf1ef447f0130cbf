// The first Subscribe after a load sets a subscription's type. Only a seek unloads a single subscription.

import { seekCommand } from "./cursors/cursor-calls.ts";

/**
 * The largest backlog that is safe to seek with. After a move, a subscription that is loaded again skips to the broker's
 * cache (`late-subscription-skips-backlog`). Half of that cache leaves room for concurrent sends.
 */
const maxSeekBacklog = 512;

/** Where a subscription stands in one topic or partition. */
export interface SubscriptionPosition {
  /** The offset of its oldest unacknowledged message. */
  readonly cursor: number;
  readonly backlog: number;
}

/** Describes how to change the type of a subscription in a topic or partition without losing its backlog. */
export function typeChangeProcedure(topicName: string, subscription: string, position?: SubscriptionPosition): string {
  const start = 'to change the type and keep the backlog, set the same "type" wherever the subscription is listed';
  const seek = (offset: number | string) =>
    `stop consumers of other types, and run \`${seekCommand(topicName, subscription, offset)}\``;
  return position && position.backlog <= maxSeekBacklog
    ? `${start}, ${seek(position.cursor)}`
    : `${start}, drain the backlog to at most ${maxSeekBacklog} messages, ${seek("OFFSET")} with the offset of the oldest unhandled message`;
}
