import type { EventLog } from "../../events.ts";
import { attribute } from "../../wire/attributes.ts";
import { type Delivery, publicId } from "../delivery.ts";
import { tasksOf, wasCanceledLocally } from "./canceled-tasks.ts";

// Brokers drop every expired unacknowledged message when any task on the topic is canceled, and after a topic move. No
// other consumer will receive a dropped message, so the running handler must be allowed to finish.

/** How far the local clock may be behind the broker's clock. */
const maxClockSkewMs = 2_000;

/** Whether the broker dropped the message as expired while its handler was still running. */
export function isExpiredJob(delivery: Delivery): boolean {
  return delivery.isDroppedAsExpired && !wasCanceledLocally(delivery.message);
}

/** Call when the broker no longer tracks a message. Returns whether its handler should continue anyway. */
export function continueIfExpired(delivery: Delivery, events: Pick<EventLog, "warn">): boolean {
  const { attributes } = delivery.message;
  const isRunning = delivery.attempts > 0 && !delivery.isLost && !delivery.isHandled;
  const isExpired = Number(attributes[attribute.deadline]) < Date.now() + maxClockSkewMs;
  if (isRunning && isExpired && !delivery.isDroppedAsExpired && !wasCanceledLocally(delivery.message)) {
    delivery.isDroppedAsExpired = true;
    const problem = `the broker dropped message ${publicId(delivery)} because its time to live expired`;
    const caveat = tasksOf(attributes).length > 0 ? " even if another process has canceled its task" : "";
    const effect = `the handler continues${caveat}, but the broker will not redeliver it or store its checkpoints`;
    events.warn("JOB_EXPIRED", `${problem}; ${effect}; raise "ttlMs" to cover processing`);
  }
  return isExpiredJob(delivery);
}
