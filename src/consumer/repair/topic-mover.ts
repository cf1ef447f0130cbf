import { now } from "../../lib/time.ts";
import { needsRepairs, type RepairContext } from "./context.ts";

const moveEveryMs = 60_000;

/** Danube up to 0.16 leaves messages out for a consumer that is behind. With shared storage the next owner delivers them: gives a function that moves the topic. */
export function topicMover(context: RepairContext, closing: AbortSignal): () => Promise<void> {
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
