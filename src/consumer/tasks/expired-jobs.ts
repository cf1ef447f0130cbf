import type { EventLog } from "../../events.ts";
import { tasksOf, wasCancelledHere } from "../../protocol/cancelled-tasks.ts";
import { attribute } from "../../wire/attributes.ts";
import { type Delivery, publicId } from "../delivery.ts";

// Danube 0.17 and later drop every unacknowledged message whose deadline has passed when any task of the topic is cancelled,
// and after a move. No other consumer gets such a message, so its handler has to finish it.

/** How far this clock may be behind the broker's. */
const skewMs = 2_000;
const dropped = new WeakSet<Delivery>();

/** Whether the broker has dropped the message for its deadline, and its handler continues. */
export function isExpiredJob(delivery: Delivery): boolean {
  return dropped.has(delivery) && !wasCancelledHere(delivery.message);
}

/** Call it when the broker no longer waits for a message. Returns whether its handler continues all the same. */
export function continuesExpired(delivery: Delivery, events: Pick<EventLog, "warn">): boolean {
  const { attributes } = delivery.message;
  const isRunning = delivery.attempts > 0 && !delivery.isLost && !delivery.isHandled;
  const isExpired = Number(attributes[attribute.deadline]) < Date.now() + skewMs;
  if (isRunning && isExpired && !dropped.has(delivery) && !wasCancelledHere(delivery.message)) {
    dropped.add(delivery);
    const problem = `the broker has dropped message ${publicId(delivery)}, whose time to live has passed`;
    const doubt = tasksOf(attributes).length > 0 ? ", even if another process has cancelled its task" : "";
    const effect = `its handler continues${doubt}, but nothing redelivers it or keeps its checkpoints`;
    events.warn("JOB_EXPIRED", `${problem}; ${effect}; set a "ttlMs" that covers the work`);
  }
  return isExpiredJob(delivery);
}
