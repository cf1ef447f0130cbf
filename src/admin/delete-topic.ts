import { DispatchStrategy, TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { DanubeError } from "../errors.ts";
import { sleep } from "../lib/timers.ts";
import type { TopicSummary } from "./admin.ts";
import type { AdminCalls } from "./calls.ts";
import { has, says } from "./errors.ts";
import { deletedWith, namespaceOf, newTopicMs, topicsIn } from "./find-topics.ts";

const { createTopic, deleteTopic, unloadTopic } = TopicAdmin.method;

/**
 * Deletes a topic from a cluster, retrying until none of its `parts` remains. One call may not be enough: brokers skip
 * partitions whose owner they cannot find by name prefix, and still report success. Brokers also need 50 ms to delete
 * each partition, and stop when the call's deadline expires.
 */
export async function deleteFromCluster(
  calls: AdminCalls,
  topic: string,
  parts: readonly TopicSummary[],
): Promise<void> {
  let left = parts;
  let helpers: string[] = [];
  try {
    for (let vain = 0; left.length > 0; ) {
      const failure = await attempt(calls, topic);
      const rest = failure || parts[0]?.topic !== topic ? await remaining(calls, topic) : [];
      vain = rest.length < left.length ? 0 : vain + 1;
      // Create helper topics only after two rounds without progress: new partitions may be about to get an owner.
      if (vain === 2) {
        helpers = await lendBrokers(calls, rest);
      }
      if (vain > 2 || (vain > 0 && has(failure, "TIMEOUT"))) {
        throw failure ?? new DanubeError("UNAVAILABLE", `no broker serves ${rest.map((one) => one.topic).join(", ")}`);
      }
      left = rest;
    }
  } finally {
    for (const helper of helpers) {
      await attempt(calls, helper);
    }
  }
  await endForgotten(calls, parts);
}

/** Lists the partitions that still exist. Checks twice, because a deletion takes a moment to reach all brokers. */
async function remaining(calls: AdminCalls, topic: string): Promise<TopicSummary[]> {
  const look = async () => deletedWith(topic, await topicsIn(calls, namespaceOf(topic)));
  const found = await look();
  return found.length > 0 ? sleep(newTopicMs).then(look) : found;
}

/** Calls DeleteTopic once. If the call fails with an error that a retry may resolve, returns that error. */
async function attempt({ call }: AdminCalls, topic: string): Promise<unknown> {
  try {
    await call(deleteTopic, { name: topic }, topic);
    return undefined;
  } catch (error) {
    if (has(error, "TIMEOUT") || says(error, /find topic/i)) {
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
async function lendBrokers(calls: AdminCalls, topics: readonly TopicSummary[]): Promise<string[]> {
  const lost = topics.filter(({ broker, dispatch }) => broker === undefined && dispatch === "non-reliable");
  const helpers = lost.map(({ topic }) => `${topic}-${crypto.randomUUID().slice(0, 8)}`);
  for (const name of helpers) {
    await calls.call(createTopic, { name, dispatchStrategy: DispatchStrategy.NonReliable }, name);
  }
  await sleep(2 * newTopicMs);
  // The helper topic of a partition is deleted automatically, together with the partition.
  return helpers.filter((name) => !name.includes("-part-"));
}

/**
 * Unloads deleted partitions that a broker may still serve. If one partition name is a prefix of another (`-part-1` and
 * `-part-10`), the deletion may reach the wrong broker, and the real owner keeps the partition and its messages. Once
 * the other partitions are deleted, unloading reaches the real owner.
 */
async function endForgotten({ call }: AdminCalls, parts: readonly TopicSummary[]): Promise<void> {
  const names = parts.map(({ topic }) => topic).sort((a, b) => b.length - a.length);
  for (const name of names) {
    if (names.some((other) => other !== name && other.startsWith(name))) {
      await call(unloadTopic, { name }, name).catch((error) => {
        // These errors mean that the partition was deleted properly, or that the only broker was its owner.
        if (!says(error, /find topic|single broker/i)) {
          throw error;
        }
      });
    }
  }
}
