import {
  getSubscriptionFailurePolicy,
  listSubscriptions,
  seekSubscription,
  setSubscriptionFailurePolicy,
} from "../../../gen/danube_admin/danube_admin_wire.ts";
import type { Admin } from "../../admin/admin.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { type FeatureRequirement, queryOwner } from "../../cluster/operations/admin-query.ts";
import { brokerTopicNames } from "../../cluster/topics/partition-layout.ts";
import { unlessAborted } from "../../lib/abort.ts";
import { fetchStoredRange } from "../../protocol/stored-log.ts";
import type { RpcInvoker } from "../../wire/rpc.ts";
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
  let listed: ListedPartition[] | undefined;
  try {
    listed = await Promise.all(names.map((name) => listPartition(cluster, feature, name, added.has(name), signal)));
    for (const name of await copySubscriptions(cluster, feature, listed, signal)) {
      warn(`subscriptions named ${name}/…`, `brokers truncate listed names at the first slash; ${feature.alternative}`);
    }
  } catch (error) {
    if (signal.aborted) {
      throw error;
    }
    // An application may keep the `grow` option for good, so warn only if there is a sign of growth.
    const last = names.at(-1) as string;
    if (!listed && added.size === 0 && (await tryListSubscriptions(options.admin, last, signal))?.length !== 0) {
      return;
    }
    const others = await listOtherSubscriptions(options, signal);
    if (others?.length !== 0) {
      const fallbackLabel = options.subscriptions?.length ? "any other subscription" : "its subscriptions";
      warn(others ? `the subscriptions ${others.join(", ")}` : fallbackLabel, (error as Error).message);
    }
  }
}

interface ListedPartition {
  readonly name: string;
  readonly subscriptions: readonly string[];
  /** Whether the partition has just been added, is empty, or has no subscriptions. */
  readonly isNew: boolean;
}

function listPartition(
  cluster: Cluster,
  feature: FeatureRequirement,
  name: string,
  isAdded: boolean,
  signal: AbortSignal,
): Promise<ListedPartition> {
  return queryOwner(cluster, feature, name, signal, async (query) => {
    const { subscriptions } = await query(listSubscriptions, { name });
    const isNew = isAdded || subscriptions.length === 0 || (await fetchStoredRange(query, name)).end === 0;
    return { name, subscriptions, isNew };
  });
}

/**
 * Creates a cursor for each subscription at the start of the later partitions that are new. Other partitions are left
 * alone, because a subscription may omit them on purpose.
 *
 * The cursor is created with a seek, which leaves the subscription type unset. Subscribing would require the type,
 * which brokers do not report.
 *
 * Returns the subscription names that brokers may have truncated at a slash.
 */
async function copySubscriptions(
  cluster: Cluster,
  feature: FeatureRequirement,
  partitions: readonly ListedPartition[],
  signal: AbortSignal,
): Promise<Set<string>> {
  const withOwner = <T>(name: string, operation: (query: RpcInvoker) => Promise<T>) =>
    queryOwner(cluster, feature, name, signal, operation);
  const unverified = new Set<string>();

  async function copy(subscription: string): Promise<void> {
    const fetchPolicy = async (query: RpcInvoker, topic: string) =>
      (await query(getSubscriptionFailurePolicy, { topic, subscription })).failurePolicy;
    const first = partitions.findIndex(({ subscriptions }) => subscriptions.includes(subscription));
    const targets = partitions.slice(first + 1).filter(({ isNew }) => isNew);
    if (targets.length === 0) {
      return;
    }
    const { name: source } = partitions[first] as ListedPartition;
    const failurePolicy = await withOwner(source, (query) => fetchPolicy(query, source));
    // Do not copy a per-partition dead-letter topic: the intent has already set one up for the new partition.
    const copiesPolicy = failurePolicy && !failurePolicy.deadLetterTopic?.startsWith(source);
    await Promise.all(
      targets.map(async ({ name: topic, subscriptions }) => {
        // Seek first. A policy alone would list the subscription, and a retry would take it for complete.
        if (!subscriptions.includes(subscription)) {
          await withOwner(topic, (query) => query(seekSubscription, { topic, subscription, toOffset: 0n }));
          if (!failurePolicy) {
            unverified.add(subscription);
          }
        } else if (!copiesPolicy || (await withOwner(topic, (query) => fetchPolicy(query, topic)))) {
          return;
        }
        if (copiesPolicy) {
          await withOwner(topic, (query) =>
            query(setSubscriptionFailurePolicy, { topic, subscription, failurePolicy }),
          );
        }
      }),
    );
  }

  await Promise.all([...new Set(partitions.flatMap(({ subscriptions }) => subscriptions))].map(copy));
  return unverified;
}

/**
 * Lists the topic's subscriptions that are missing from the `subscriptions` option. Returns `undefined` if the topic's
 * subscriptions cannot be listed.
 */
async function listOtherSubscriptions(
  { topic, admin, subscriptions = [] }: ResolvedProducerOptions,
  signal: AbortSignal,
): Promise<string[] | undefined> {
  return (await tryListSubscriptions(admin, topic, signal))?.filter(
    (candidate) => !subscriptions.some(({ name }) => name === candidate),
  );
}

async function tryListSubscriptions(
  admin: Admin | undefined,
  topic: string,
  signal: AbortSignal,
): Promise<string[] | undefined> {
  const listed = admin && (await unlessAborted(admin.subscriptions.list(topic), signal).catch(() => undefined));
  signal.throwIfAborted();
  return listed;
}
