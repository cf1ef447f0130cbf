import type { EventLog } from "../../events.ts";
import { now } from "../../lib/time.ts";
import { attribute } from "../../wire/attributes.ts";
import type { Delivery } from "../delivery.ts";
import { checkpointOf } from "./checkpoint.ts";

/** How far the local clock may be ahead of the producer's clock. */
const maxClockSkewMs = 2_000;

/** Returns the time until a message's deadline, in milliseconds, allowing for clock skew. */
export function remainingMs({ message: { attributes, publishTime }, deliveredAt }: Delivery): number {
  const deadline = attributes[attribute.deadline];
  if (deadline === undefined || !/^\d+$/.test(deadline)) {
    return Number.POSITIVE_INFINITY;
  }
  // A message that has spent its whole time to live in this process has expired, regardless of clock skew.
  const remainingTtlMs = Number(deadline) - publishTime - (now() - deliveredAt);
  const untilDeadlineMs = Number(deadline) + maxClockSkewMs - Date.now();
  // A reply's deadline and publish time come from different clocks, so they cannot be compared.
  return isReply(attributes) ? untilDeadlineMs : Math.min(untilDeadlineMs, remainingTtlMs);
}

const isReply = (attributes: object) => attribute.correlation in attributes && !(attribute.replyTo in attributes);

/** Acknowledges an expired message, unless processing has already begun. Returns whether the message was skipped. */
export function skipExpired(delivery: Delivery, events: EventLog, counts: { expired: number }): boolean {
  if (delivery.attempts > 0 || remainingMs(delivery) > 0 || checkpointOf(delivery)) {
    return false;
  }
  const { source, message } = delivery;
  if (counts.expired++ === 0 && !isReply(message.attributes)) {
    const problem = `skipping messages from ${source.topic} whose time to live has expired (see status().expired)`;
    events.warn(
      "MESSAGES_EXPIRED",
      `${problem}; if the messages are recent, check for clock skew between producer and consumer`,
    );
  }
  source.markHandled(delivery);
  return true;
}
