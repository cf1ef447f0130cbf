import { RecentSet } from "../../lib/bounded-collections.ts";
import { attribute } from "../../wire/attributes.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";

/** Tasks recently canceled by this process. The set holds as many tasks as a broker remembers. */
const canceledTasks = /* @__PURE__ */ new RecentSet<string>(10_000);

/** Records a task that this process has canceled in a topic or partition. Brokers do not report canceled tasks. */
export function recordCanceled(topic: string, task: string): void {
  canceledTasks.add(`${topic} ${task}`);
}

/** The task IDs whose cancellation applies to a message. */
export function tasksOf(attributes: Readonly<Record<string, string>>): string[] {
  return [attributes[attribute.root], attributes[attribute.parent]].filter((id) => id !== undefined);
}

export function wasCanceledLocally({ msgId, attributes }: DeliveredMessage): boolean {
  return tasksOf(attributes).some((task) => canceledTasks.has(`${msgId?.topicName} ${task}`));
}
