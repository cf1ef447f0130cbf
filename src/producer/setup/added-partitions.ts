import type { Cluster } from "../../cluster/cluster.ts";
import { type FeatureRequirement, queryOwner } from "../../cluster/operations/admin-query.ts";
import { awaitAdmin, optionalTimeoutMs } from "../../cluster/operations/optional-query.ts";
import { brokerTopicNames } from "../../cluster/topics/partition-layout.ts";
import {
  copySubscriptions,
  type ListedPartition,
  listPartitions,
  type WithOwner,
} from "../../provisioning/copy-subscriptions.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import type { TopicProducers } from "./partition-set.ts";

// Each partition is a separate topic. A new partition has no subscriptions, so it retains no messages until consumers
// discover it.

function featureFor({ admin }: ResolvedProducerOptions): FeatureRequirement {
  const verifyHint = admin ? "" : ' and pass "admin" to verify the list';
  const alternative = `list every subscription in the "subscriptions" option${verifyHint}, or restart their consumers before sending`;
  return { name: "copying subscriptions", alternative };
}

/** What one `createProducer` call with the `grow` option has found and done. */
export interface PartitionGrowth {
  /** Number of partitions before the call. */
  readonly existing: number;
  /** Names of the partitions that the call has created. An interrupted call can leave gaps below `existing`. */
  readonly created: ReadonlySet<string>;
}

/**
 * Copies the subscriptions of a topic to the partitions that the `grow` option has added, in this call or in an
 * interrupted one. Emits a warning if the subscriptions cannot be copied.
 */
export async function extendSubscriptions(
  cluster: Cluster,
  options: ResolvedProducerOptions,
  { partitions, all }: TopicProducers,
  { existing, created }: PartitionGrowth,
  signal: AbortSignal,
): Promise<void> {
  const { topic } = options;
  const feature = featureFor(options);
  const names = brokerTopicNames(topic, partitions);
  const added = new Set(names.filter((name, i) => i >= existing || created.has(name)));
  const fromClause = added.size > 0 ? ` from ${partitions - added.size}` : "";
  const warn = (affected: string, reason: string) =>
    cluster.events.warn(
      "SUBSCRIPTION_MISSING",
      `${topic} grew${fromClause} to ${partitions} partitions, and ${affected} may miss messages sent to the new partitions: ${reason}`,
      { options: ["subscriptions"] },
    );
  if (all[0]?.dispatch() !== "reliable") {
    if (added.size > 0) {
      warn(
        "running consumers",
        "consumers take up to a minute to discover new partitions, and non-reliable topics do not store messages",
      );
    }
    return;
  }
  const withOwner: WithOwner = (name, operation) => queryOwner(cluster, feature, name, signal, operation);
  let listed: ListedPartition[] | undefined;
  try {
    listed = await listPartitions(withOwner, names, added, optionalTimeoutMs(options.createTimeoutMs));
    signal.throwIfAborted();
    const { failed, unverified } = await copySubscriptions(withOwner, listed);
    if (failed.size > 0) {
      throw [...failed.values()][0];
    }
    for (const name of unverified) {
      warn(`subscriptions named ${name}/…`, `brokers truncate listed names at the first slash; ${feature.alternative}`);
    }
  } catch (error) {
    if (signal.aborted) {
      throw error;
    }
    // An application may keep the `grow` option for good, so warn only if there is a sign of growth.
    const last = names.at(-1) as string;
    if (!listed && added.size === 0 && (await tryListSubscriptions(options, last, signal))?.length !== 0) {
      return;
    }
    const others = await listOtherSubscriptions(options, signal);
    if (others?.length !== 0) {
      const fallbackLabel = options.subscriptions?.length ? "any other subscription" : "its subscriptions";
      warn(others ? `the subscriptions ${others.join(", ")}` : fallbackLabel, (error as Error).message);
    }
  }
}

/**
 * Lists the topic's subscriptions that are missing from the `subscriptions` option. Returns `undefined` if the topic's
 * subscriptions cannot be listed.
 */
async function listOtherSubscriptions(
  options: ResolvedProducerOptions,
  signal: AbortSignal,
): Promise<string[] | undefined> {
  const { topic, subscriptions = [] } = options;
  return (await tryListSubscriptions(options, topic, signal))?.filter(
    (candidate) => !subscriptions.some(({ name }) => name === candidate),
  );
}

async function tryListSubscriptions(
  { admin, createTimeoutMs }: ResolvedProducerOptions,
  topic: string,
  signal: AbortSignal,
): Promise<string[] | undefined> {
  const listed =
    admin && (await awaitAdmin(admin, admin.subscriptions.list(topic), createTimeoutMs, signal).catch(() => undefined));
  signal.throwIfAborted();
  return listed;
}
