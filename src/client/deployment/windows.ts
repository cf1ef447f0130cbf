import type { Admin } from "../../admin/admin.ts";
import { partitionReadsOf } from "../../admin/partition-reads.ts";
import type { DesiredTopic } from "./inspect-topic.ts";

/** Gives each partition the windows that the definition specifies. Returns the subscriptions whose window has changed. */
export async function setWindows(admin: Admin, { topic, windows }: DesiredTopic): Promise<string[]> {
  if (!windows?.size) {
    return [];
  }
  const { partitions } = await admin.topics.describe(topic);
  const reads = partitionReadsOf(admin);
  const changed: string[] = [];
  for (const [name, size] of windows) {
    const stored = await Promise.all(partitions.map((partition) => reads.window(partition.topic, name)));
    if (stored.some((other) => other !== size)) {
      await admin.subscriptions.setWindow(topic, name, size);
      changed.push(name);
    }
  }
  return changed;
}
