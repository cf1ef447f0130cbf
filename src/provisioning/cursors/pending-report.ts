// A broker takes all its partitions with it, and each of their subscriptions and producers would report the same.

import type { EventLog } from "../../events.ts";
import { sleep } from "../../lib/timers.ts";
import { describeLosses, type Loss } from "./loss-reports.ts";

/** The sessions and producers of a client reach their new owners within about this time of each other. */
const collectionMs = 4_000;

const pendingByClient = /* @__PURE__ */ new WeakMap<object, Loss[]>();

/**
 * Reports a possible loss, in one warning with the others that the client finds meanwhile. `closing` brings that warning
 * forward. Never rejects.
 */
export async function reportLoss(events: Pick<EventLog, "warn">, loss: Loss, closing: AbortSignal): Promise<void> {
  const losses = pendingByClient.get(events) ?? [];
  losses.push(loss);
  pendingByClient.set(events, losses);
  await sleep(collectionMs, closing);
  if (pendingByClient.get(events) === losses) {
    pendingByClient.delete(events);
    events.warn("BACKLOG_SUSPECT", describeLosses(losses));
  }
}
