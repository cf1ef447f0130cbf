import { cancelTaskTree } from "../../gen/danube/danube_api_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { parseTopic } from "../cluster/names/topic-name.ts";
import { type FeatureRequirement, queryOwner } from "../cluster/operations/admin-query.ts";
import { findLayout } from "../cluster/operations/find-layout.ts";
import { runWithTimeout } from "../cluster/operations/operation-timeout.ts";
import { brokerTopicNames } from "../cluster/topics/partition-layout.ts";
import { recordCanceled } from "../consumer/jobs/canceled-tasks.ts";
import type { ClientContext } from "../context.ts";
import { DanubeError } from "../errors.ts";
import { checkOptions } from "../lib/check.ts";
import { taskId } from "../producer/task-attributes.ts";
import { runUnlessBlocked } from "../protocol/blocked-dispatcher.ts";

/** Options for `cancel`. */
export interface CancelOptions {
  /** The topics in which to cancel the task. List every topic that contains the task's messages. Must not be empty. */
  topics: readonly string[];
  /** The ID of the task to cancel. Use the value that was passed to `send` as `task` or `parent.id`. */
  task: string;
}

const feature: FeatureRequirement = {
  name: "cancel()",
  permission: "Consume",
  alternative: 'alternatively, set "ttlMs" to limit how long messages stay queued',
};

/** See `Danube.cancel`. Resolves with the ID of the task. */
export async function cancel(
  { cluster, options: defaults, closing }: ClientContext,
  options: CancelOptions,
): Promise<string> {
  checkOptions("the options of cancel()", options, ["topics", "task"]);
  const task = taskId(options.task);
  if (!Array.isArray(options.topics) || options.topics.length === 0) {
    throw new TypeError('"topics" must be a non-empty array of topic names');
  }
  const topics = Array.from(options.topics, (name) => parseTopic(name));
  await runWithTimeout(cluster, { name: feature.name, timeoutMs: defaults.sendTimeoutMs, closing }, async (signal) => {
    const cancellations = topics.map(async (name) => {
      const layout = await findLayout(cluster, name, signal);
      if (layout.kind === "none") {
        throw new DanubeError("TOPIC_NOT_FOUND", `topic ${name} not found`);
      }
      const partitionNames = brokerTopicNames(name, layout.kind === "plain" ? 0 : layout.partitions);
      await Promise.all(partitionNames.map((topic) => cancelInPartition(cluster, topic, task, signal)));
    });
    // A failure on one topic must not prevent cancellation on the others.
    await Promise.allSettled(cancellations);
    await Promise.all(cancellations);
  });
  return task;
}

/**
 * Cancels a task in one topic or partition. The broker records the cancellation first, so queued messages are skipped
 * even if a subscription is blocked.
 */
async function cancelInPartition(cluster: Cluster, topic: string, task: string, signal: AbortSignal): Promise<void> {
  recordCanceled(topic, task);
  const response = await queryOwner(cluster, feature, topic, signal, (query, target) =>
    runUnlessBlocked(cluster, { target, topic, signal }, ({ timeoutMs }) =>
      query(cancelTaskTree, { topicName: topic, rootMsgId: task }, timeoutMs),
    ),
  );
  if (response === "blocked") {
    const problem = `the broker for ${topic} did not confirm the cancellation of task ${task}: a subscription on an idle topic can block until the next publish`;
    cluster.events.warn("CANCEL_UNCONFIRMED", `${problem}; handlers in other processes may continue until then`);
  }
}
