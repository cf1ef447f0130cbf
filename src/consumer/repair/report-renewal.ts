import type { Backfilled } from "./backfill.ts";
import type { RepairContext } from "./context.ts";
import { maxMessages } from "./undelivered-messages.ts";

/** Reports that a subscription was recreated, which deletes its backlog. */
export function reportRenewal({ cluster, options }: RepairContext, { count, isComplete, evicted }: Backfilled): void {
  const { topicName: topic, subscription } = options;
  const { events } = cluster;
  events.emit({ type: "subscription-repaired", topic, subscription, how: "renewed", late: count });
  if (!isComplete) {
    const problem = `subscription ${subscription} on ${topic} stalled and was recreated, so its backlog may be lost`;
    events.warn("MESSAGES_MISSED", `${problem}; republish those messages and upgrade to Danube 0.18 or later`);
  }
  if (evicted > 0) {
    const problem = `subscription ${subscription} on ${topic} missed ${evicted} message(s)`;
    events.warn("MESSAGES_MISSED", `${problem}: a repair recovers at most ${maxMessages} messages or 16 MiB`);
  }
}
