import { cancelTaskTree } from "../../gen/danube/danube_api_wire.ts";
import { askOwner, type NewFeature } from "../cluster/ask-owner.ts";
import { findShape } from "../cluster/find-shape.ts";
import { checkTopic } from "../cluster/topic-name.ts";
import { namesAtBrokers } from "../cluster/topic-shape.ts";
import { withinTime } from "../cluster/within-time.ts";
import type { ClientContext } from "../context.ts";
import { DanubeError } from "../errors.ts";
import { checkOptions } from "../lib/check.ts";
import { taskId } from "../producer/task-attributes.ts";

/** Options of `cancel`. */
export interface CancelOptions {
  /** All topics that the task has messages in. */
  topics: readonly string[];
  /** What `send` was given as `task`, or the `id` of its `parent`. */
  task: string;
}

const feature: NewFeature = {
  name: "cancel()",
  permission: "Consume",
  instead: 'without it, "ttlMs" limits how long messages wait',
};

/** See `Danube.cancel`. */
export async function cancel(
  { cluster, options: defaults, closing }: ClientContext,
  options: CancelOptions,
): Promise<void> {
  checkOptions("the options of cancel()", options, ["topics", "task"]);
  const topics = options.topics;
  const task = taskId(options.task);
  if (!Array.isArray(topics) || topics.length === 0) {
    throw new TypeError('"topics" must be an array of the topics that the task has messages in');
  }
  for (const topic of topics) {
    checkTopic(topic);
  }
  await withinTime(cluster, { name: feature.name, timeoutMs: defaults.sendTimeoutMs, closing }, async (signal) => {
    const all = topics.map(async (name) => {
      const shape = await findShape(cluster, name, signal);
      if (shape.kind === "none") {
        throw new DanubeError("TOPIC_NOT_FOUND", `there is no topic ${name}`);
      }
      const parts = namesAtBrokers(name, shape.kind === "plain" ? 0 : shape.partitions);
      await Promise.all(
        parts.map((topic) =>
          askOwner(cluster, feature, topic, signal, (ask) =>
            ask(cancelTaskTree, { topicName: topic, rootMsgId: task }),
          ),
        ),
      );
    });
    // One topic that fails does not keep the task going in the others.
    await Promise.allSettled(all);
    await Promise.all(all);
  });
}
