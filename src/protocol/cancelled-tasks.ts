import { RecentSet } from "../lib/recent-set.ts";
import { attribute } from "../wire/attributes.ts";
import type { DeliveredMessage } from "../wire/delivered-message.ts";

/** As many as brokers remember. */
const cancelled = /* @__PURE__ */ new RecentSet<string>(10_000);

/** Notes a task that this process has cancelled in a topic or partition. Brokers do not report which tasks are. */
export function noteCancelled(topic: string, task: string): void {
  cancelled.add(`${topic} ${task}`);
}

/** The IDs by which `cancel` reaches a message. */
export function tasksOf(attributes: Readonly<Record<string, string>>): string[] {
  return [attributes[attribute.root], attributes[attribute.parent]].filter((id) => id !== undefined);
}

export function wasCancelledHere({ msgId, attributes }: DeliveredMessage): boolean {
  return tasksOf(attributes).some((task) => cancelled.has(`${msgId?.topicName} ${task}`));
}
