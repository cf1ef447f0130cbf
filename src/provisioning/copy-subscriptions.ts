import {
  getSubscriptionFailurePolicy,
  listSubscriptions,
  seekSubscription,
  setSubscriptionFailurePolicy,
} from "../../gen/danube_admin/danube_admin_wire.ts";
import { awaitOptional } from "../cluster/operations/optional-query.ts";
import { fetchStoredRange } from "../cluster/operations/stored-log.ts";
import type { RpcInvoker } from "../wire/rpc.ts";

// Extends the subscriptions of a reliable topic to added partitions.

/** Runs `operation` against the owner of the partition `name`. May repeat it after a transient failure. */
export type WithOwner = <T>(name: string, operation: (query: RpcInvoker) => Promise<T>) => Promise<T>;

export interface ListedPartition {
  readonly name: string;
  readonly subscriptions: readonly string[];
  /** Whether the partition has just been added, is empty, or has no subscriptions. */
  readonly isNew: boolean;
}

/** Lists the subscriptions of each partition. A log that cannot be read within `logTimeoutMs` counts as not empty. */
export function listPartitions(
  withOwner: WithOwner,
  names: readonly string[],
  added: ReadonlySet<string>,
  logTimeoutMs: number,
): Promise<ListedPartition[]> {
  async function list(query: RpcInvoker, name: string): Promise<ListedPartition> {
    const isEmpty = () =>
      awaitOptional(fetchStoredRange(query, name), logTimeoutMs).then(
        ({ end }) => end === 0,
        () => false,
      );
    const { subscriptions } = await query(listSubscriptions, { name });
    return { name, subscriptions, isNew: added.has(name) || subscriptions.length === 0 || (await isEmpty()) };
  }
  return Promise.all(names.map((name) => withOwner(name, (query) => list(query, name))));
}

export interface CopyResult {
  /** The error of each subscription that could not be copied. */
  readonly failed: ReadonlyMap<string, unknown>;
  /** The subscription names that brokers may have truncated at a slash. */
  readonly unverified: ReadonlySet<string>;
}

/**
 * Creates a cursor for each subscription at the start of the later partitions that are new. Other partitions are left
 * alone, because a subscription may omit them on purpose.
 *
 * The cursor is created with a seek, which leaves the subscription type unset. Subscribing would require the type,
 * which brokers do not report.
 */
export async function copySubscriptions(
  withOwner: WithOwner,
  partitions: readonly ListedPartition[],
): Promise<CopyResult> {
  const failed = new Map<string, unknown>();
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

  const names = new Set(partitions.flatMap(({ subscriptions }) => subscriptions));
  await Promise.all([...names].map((name) => copy(name).catch((error) => failed.set(name, error))));
  return { failed, unverified };
}
