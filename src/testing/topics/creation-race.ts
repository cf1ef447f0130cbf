// Emulates the bug `overlapping-creations-assign-twice`.
import { sleep } from "../../lib/timers.ts";
import type { ClusterContext } from "../state/cluster-context.ts";

/** The time between a real broker's check that a topic is missing and the moment when all brokers see the topic. */
const raceWindowMs = 50;

/** Whether a creation of the topic that starts now can overlap with another one. */
export function canCreationRace({ dispatch, standalone, metadata }: ClusterContext, topic: string): boolean {
  return dispatch.faults.has("overlapping-creations-assign-twice") && !standalone && !metadata.topics.has(topic);
}

/**
 * Creates a topic that was found missing. Real brokers hold no lock between the check and the creation, so a topic that
 * has appeared in the meantime is assigned again.
 */
export async function createWithoutLock(context: ClusterContext, topic: string, create: () => void): Promise<void> {
  await sleep(raceWindowMs);
  const record = context.metadata.topics.get(topic);
  if (record) {
    context.assignTopic(record);
  } else {
    create();
  }
}
