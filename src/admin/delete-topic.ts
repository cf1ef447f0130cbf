import { DispatchStrategy, TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { DanubeError, isDanubeError } from "../errors.ts";
import { detailsOf, withDetails } from "../lib/error-details.ts";
import { sleep } from "../lib/timers.ts";
import type { TopicSummary } from "./admin.ts";
import type { AdminCalls } from "./calls.ts";
import { hasErrorCode, matchesBrokerMessage } from "./errors.ts";
import { listTopics, namespaceOf, selectTopicsToDelete, topicPropagationMs } from "./find-topics.ts";
import { tryUnsubscribeAll } from "./unsubscribe.ts";

const { createTopic, deleteTopic, unloadTopic } = TopicAdmin.method;

/**
 * Deletes a topic from a cluster, starting with its subscriptions. An owner stores their cursors when it closes the
 * deleted topic, so a new topic with the same name would skip messages up to those cursors.
 */
export async function deleteFromCluster(
  calls: AdminCalls,
  topic: string,
  parts: readonly TopicSummary[],
): Promise<void> {
  // Keep the subscriptions if the topic is likely to remain: brokers delete neither a single partition, nor one that
  // has no owner.
  const isDeletable = !topic.includes("-part-") && parts.every(({ broker }) => broker !== undefined);
  const reliableParts = parts.filter(({ dispatch }) => dispatch === "reliable");
  const removed = isDeletable ? await tryUnsubscribeAll(calls, reliableParts) : [];
  try {
    await deleteParts(calls, topic, parts);
  } catch (error) {
    throw removed.length > 0 && isDanubeError(error) ? withRemovedSubscriptions(error, removed) : error;
  }
}

function withRemovedSubscriptions(error: DanubeError, removed: readonly string[]): DanubeError {
  const { code, message, cause, retryable } = error;
  const effect = `these subscriptions were already removed, with their backlog: ${removed.join(", ")}`;
  const fix = "repeat the deletion, or recreate them to keep using the topic";
  return withDetails(new DanubeError(code, `${message}; ${effect}; ${fix}`, { cause, retryable }), detailsOf(error));
}

/**
 * Calls DeleteTopic, retrying until none of its `parts` remains. One call may not be enough: brokers skip
 * partitions whose owner they cannot find by name prefix, and still report success. Brokers also need 50 ms to delete
 * each partition, and stop when the call's deadline expires.
 */
async function deleteParts(calls: AdminCalls, topic: string, parts: readonly TopicSummary[]): Promise<void> {
  let pending = parts;
  let helpers: string[] = [];
  try {
    for (let stalledRounds = 0; pending.length > 0;) {
      const failure = await tryDelete(calls, topic);
      const remaining = failure || parts[0]?.topic !== topic ? await listRemaining(calls, topic) : [];
      stalledRounds = remaining.length < pending.length ? 0 : stalledRounds + 1;
      // Create helper topics only after two rounds without progress: new partitions may be about to get an owner.
      if (stalledRounds === 2) {
        helpers = await createHelperTopics(calls, remaining);
      }
      if (stalledRounds > 2 || (stalledRounds > 0 && hasErrorCode(failure, "TIMEOUT"))) {
        throw (
          failure ??
          new DanubeError("UNAVAILABLE", `no broker serves ${remaining.map((partition) => partition.topic).join(", ")}`)
        );
      }
      pending = remaining;
    }
  } finally {
    for (const helper of helpers) {
      await tryDelete(calls, helper);
    }
  }
  await unloadOrphanedPartitions(calls, parts);
}

/** Lists the partitions that still exist. Checks twice, because a deletion takes a moment to reach all brokers. */
async function listRemaining(calls: AdminCalls, topic: string): Promise<TopicSummary[]> {
  const list = async () => selectTopicsToDelete(topic, await listTopics(calls, namespaceOf(topic)));
  const partitions = await list();
  return partitions.length > 0 ? sleep(topicPropagationMs).then(list) : partitions;
}

/** Calls DeleteTopic once. If the call fails with an error that a retry may resolve, returns that error. */
async function tryDelete({ call }: AdminCalls, topic: string): Promise<unknown> {
  try {
    await call(deleteTopic, { name: topic }, topic);
    return undefined;
  } catch (error) {
    if (hasErrorCode(error, "TIMEOUT") || matchesBrokerMessage(error, /find topic/i)) {
      return error;
    }
    throw error;
  }
}

/**
 * Creates temporary helper topics that allow topics without an owner to be deleted. Returns the names of the helper
 * topics that the caller must delete afterwards.
 *
 * In Danube 0.17 and earlier, an unloaded non-reliable topic has no owner, and can be neither deleted nor recreated.
 * Brokers look up owners by name prefix, so a helper topic whose name starts with that name makes the lookup succeed.
 */
async function createHelperTopics(calls: AdminCalls, topics: readonly TopicSummary[]): Promise<string[]> {
  const unowned = topics.filter(({ broker, dispatch }) => broker === undefined && dispatch === "non-reliable");
  const helpers = unowned.map(({ topic }) => `${topic}-${crypto.randomUUID().slice(0, 8)}`);
  for (const name of helpers) {
    await calls.call(createTopic, { name, dispatchStrategy: DispatchStrategy.NonReliable }, name);
  }
  await sleep(2 * topicPropagationMs);
  // The helper topic of a partition is deleted automatically, together with the partition.
  return helpers.filter((name) => !name.includes("-part-"));
}

/**
 * Unloads deleted partitions that a broker may still serve. If one partition name is a prefix of another (`-part-1` and
 * `-part-10`), the deletion may reach the wrong broker, and the real owner keeps the partition and its messages. Once
 * the other partitions are deleted, unloading reaches the real owner.
 */
async function unloadOrphanedPartitions({ call }: AdminCalls, parts: readonly TopicSummary[]): Promise<void> {
  const names = parts.map(({ topic }) => topic).sort((a, b) => b.length - a.length);
  for (const name of names) {
    if (names.some((other) => other !== name && other.startsWith(name))) {
      await call(unloadTopic, { name }, name).catch((error) => {
        // These errors mean that the partition was deleted properly, or that the only broker was its owner.
        if (!matchesBrokerMessage(error, /find topic|single broker/i)) {
          throw error;
        }
      });
    }
  }
}
