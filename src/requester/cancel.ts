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

async function cancelInPartition(cluster: Cluster, topic: string, task: string, signal: AbortSignal): Promise<void> {
  recordCanceled(topic, task);
  await queryOwner(cluster, feature, topic, signal, (query) =>
    query(cancelTaskTree, { topicName: topic, rootMsgId: task }),
  );
}
