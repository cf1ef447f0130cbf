import { RecentSet } from "../lib/bounded-collections.ts";
import { attribute } from "../wire/attributes.ts";
import type { DeliveredMessage } from "../wire/delivered-message.ts";

/** Tasks recently cancelled by this process. The set holds as many tasks as a broker remembers. */
const cancelled = /* @__PURE__ */ new RecentSet<string>(10_000);

/** Records a task that this process has cancelled in a topic or partition. Brokers do not report cancelled tasks. */
export function noteCancelled(topic: string, task: string): void {
  cancelled.add(`${topic} ${task}`);
}

/** The task IDs whose cancellation applies to a message. */
export function tasksOf(attributes: Readonly<Record<string, string>>): string[] {
  return [attributes[attribute.root], attributes[attribute.parent]].filter((id) => id !== undefined);
}

export function wasCancelledHere({ msgId, attributes }: DeliveredMessage): boolean {
  return tasksOf(attributes).some((task) => cancelled.has(`${msgId?.topicName} ${task}`));
}
