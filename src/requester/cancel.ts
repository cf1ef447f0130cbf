import { cancelTaskTree } from "../../gen/danube/danube_api_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { withinTime } from "../cluster/errors/operation-timeout.ts";
import { askOwner, type NewFeature } from "../cluster/routing/admin-query.ts";
import { findShape } from "../cluster/topics/find-layout.ts";
import { namesAtBrokers } from "../cluster/topics/partition-layout.ts";
import { checkTopic } from "../cluster/topics/topic-name.ts";
import type { ClientContext } from "../context.ts";
import { DanubeError } from "../errors.ts";
import { checkOptions } from "../lib/check.ts";
import { taskId } from "../producer/task-attributes.ts";
import { unlessBlocked } from "../protocol/blocked-dispatcher.ts";
import { noteCancelled } from "../protocol/canceled-tasks.ts";

/** Options for `cancel`. */
export interface CancelOptions {
  /** The topics in which to cancel the task. List every topic that contains the task's messages. Must not be empty. */
  topics: readonly string[];
  /** The ID of the task to cancel. Use the value that was passed to `send` as `task` or `parent.id`. */
  task: string;
}

const feature: NewFeature = {
  name: "cancel()",
  permission: "Consume",
  instead: 'alternatively, set "ttlMs" to limit how long messages stay queued',
};

/** See `Danube.cancel`. Resolves with the ID of the task. */
export async function cancel(
  { cluster, options: defaults, closing }: ClientContext,
  options: CancelOptions,
): Promise<string> {
  checkOptions("the options of cancel()", options, ["topics", "task"]);
  const topics = options.topics;
  const task = taskId(options.task);
  if (!Array.isArray(topics) || topics.length === 0) {
    throw new TypeError('"topics" must be a non-empty array of topic names');
  }
  for (const topic of topics) {
    checkTopic(topic);
  }
  await withinTime(cluster, { name: feature.name, timeoutMs: defaults.sendTimeoutMs, closing }, async (signal) => {
    const all = topics.map(async (name) => {
      const shape = await findShape(cluster, name, signal);
      if (shape.kind === "none") {
        throw new DanubeError("TOPIC_NOT_FOUND", `topic ${name} not found`);
      }
      const parts = namesAtBrokers(name, shape.kind === "plain" ? 0 : shape.partitions);
      await Promise.all(parts.map((topic) => cancelAt(cluster, topic, task, signal)));
    });
    // A failure on one topic must not prevent cancellation on the others.
    await Promise.allSettled(all);
    await Promise.all(all);
  });
  return task;
}

/**
 * Cancels a task in one topic or partition. The broker records the cancellation first, so queued messages are skipped
 * even if a subscription is blocked.
 */
async function cancelAt(cluster: Cluster, topic: string, task: string, signal: AbortSignal): Promise<void> {
  noteCancelled(topic, task);
  const response = await askOwner(cluster, feature, topic, signal, (ask, target) =>
    unlessBlocked(cluster, { target, topic, signal }, ({ timeoutMs }) =>
      ask(cancelTaskTree, { topicName: topic, rootMsgId: task }, timeoutMs),
    ),
  );
  if (response === "blocked") {
    const problem = `the broker for ${topic} did not confirm the cancellation of task ${task}: a subscription on an idle topic can block until the next publish`;
    cluster.events.warn("CANCEL_UNCONFIRMED", `${problem}; handlers in other processes may continue until then`);
  }
}
