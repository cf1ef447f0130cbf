import { now } from "../../lib/time.ts";
import { needsRepairs, type RepairContext } from "./context.ts";

const moveEveryMs = 60_000;

/**
 * Returns a function that moves the topic to another broker. Danube 0.16 and earlier skip messages for a lagging
 * consumer, but with shared storage the next owner delivers them.
 */
export function topicMover(context: RepairContext): () => Promise<void> {
  const { closing } = context;
  const { topicName: topic, subscription } = context.options;
  let movedAt = Number.NEGATIVE_INFINITY;
  return async () => {
    if (!closing.aborted && now() - movedAt >= moveEveryMs) {
      movedAt = now();
      if (await needsRepairs(context, closing)) {
        await context.admin.topics.unload(topic);
        context.cluster.events.emit({ type: "subscription-repaired", topic, subscription, how: "moved", late: 0 });
      }
    }
  };
}
