import { topicPartitions } from "../../../gen/danube/danube_api_wire.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { Owner } from "../../cluster/routing/ownership.ts";
import { layoutOf, partitionCount } from "../../cluster/topics/partition-layout.ts";
import { setBounded } from "../../lib/bounded-collections.ts";
import { now } from "../../lib/time.ts";
import type { Purpose } from "../internal.ts";
import type { ProducerOptions } from "../options.ts";

/**
 * When a producer next checks whether its topic has grown. Sends trigger the checks, so there is no timer, and the
 * requests of a Worker can share this object.
 */
export interface GrowthWatcher {
  readonly topic: string;
  readonly partitions: number;
  /** What the application can do about a growth. */
  readonly advice: (partitions: number) => string;
  dueAt: number;
  hasSent: boolean;
}

/** The options that a producer was created with, without defaults. */
interface WatchedOptions extends Pick<ProducerOptions, "topic" | "partitions" | "route"> {
  readonly purpose: Purpose | undefined;
}

interface WatchedLayout {
  readonly partitions: number;
  /** Set if no broker has confirmed `partitions`. */
  readonly isCached?: boolean;
}

/** Returns the watch for a new producer, or `undefined` if the producer needs none. */
export type WatchGrowth = (options: WatchedOptions, layout: WatchedLayout) => GrowthWatcher | undefined;

/** A check waits for the next send, so two intervals and a retry must fit into the documented two minutes. */
const checkIntervalMs = 45_000;
const retryAfterMs = 15_000;
/** Maximum number of watches that cached producers share. */
const maxSharedWatchers = 1_000;

/** Creates the source of one client's watches. */
export function createGrowthWatchers(): WatchGrowth {
  const sharedWatchers = new Map<string, GrowthWatcher>();
  return (options, { partitions, isCached }) => {
    const { topic } = options;
    // A non-partitioned topic cannot grow. Replies have no key, so they need no more than the partitions they know.
    if (partitions === 0 || options.purpose === "replies") {
      return undefined;
    }
    const watcher = { topic, partitions, advice: adviceFor(options), dueAt: now() + checkIntervalMs, hasSent: false };
    if (!isCached || options.partitions === undefined) {
      return watcher;
    }
    // The caches keep a producer with a fixed partition count indefinitely. Its short-lived instances count as one
    // producer, because none of them would live long enough for a check.
    const key = `${topic} ${partitions}`;
    const sharedWatcher = sharedWatchers.get(key) ?? watcher;
    setBounded(sharedWatchers, key, sharedWatcher, maxSharedWatchers);
    return sharedWatcher;
  };
}

/**
 * Called for a send at or after `dueAt`, and for the first send. The send does not wait for the check. The query goes to
 * the owner of its partition, which needs no additional connection, and is reachable whenever sends succeed.
 */
export function checkGrowth(watcher: GrowthWatcher, cluster: Cluster, { target }: Owner): void {
  if (!watcher.hasSent) {
    watcher.hasSent = true;
    return;
  }
  const { topic, partitions } = watcher;
  const startedAt = now();
  // Schedule the retry in advance: in a Worker, a call never settles if its request ends first.
  watcher.dueAt = startedAt + retryAfterMs;
  const limits = { timeoutMs: cluster.attemptTimeoutMs, signal: cluster.closed };
  cluster.brokers
    .unary(target, topicPartitions, { topic }, limits)
    .then((response) => {
      watcher.dueAt = startedAt + checkIntervalMs;
      const newCount = partitionCount(layoutOf(topic, response.partitions));
      if (newCount > partitions) {
        warnOfGrowth(cluster, watcher, newCount);
      }
    })
    // Sends report the failures that matter.
    .catch(() => {});
}

export function warnOfGrowth(
  { events }: Cluster,
  { topic, partitions, advice }: Pick<GrowthWatcher, "topic" | "partitions" | "advice">,
  newCount: number,
): void {
  events.warn("TOPIC_GROWN", `${topic} has grown from ${partitions} to ${newCount} partitions, ${advice(newCount)}`);
}

const precondition = "once every subscription exists on the new partitions";

/** The advice for a producer that has just started with an outdated `partitions` option. */
export function adviceForFixedCount(newCount: number): string {
  return `but this producer uses only the old ones; ${precondition}, deploy it with "partitions: ${newCount}"`;
}

function adviceFor({ partitions, route, purpose }: WatchedOptions): GrowthWatcher["advice"] {
  if (purpose) {
    const owner = purpose === "requests" ? "requester" : "subscription";
    return () =>
      `but ${purpose} still go only to the old ones; ${precondition}, close and recreate the ${owner} that sends them`;
  }
  const problem = route
    ? 'but the "route" of a running producer cannot select the new ones'
    : "but a running producer uses only the old ones, and routes keys differently from newer producers";
  // With the old count, `createProducer` would fail with TOPIC_CONFLICT, or return the cached producer.
  return partitions === undefined
    ? () => `${problem}; ${precondition}, recreate the producer or restart the application`
    : (newCount) =>
        `${problem}; ${precondition}, recreate the producer with "partitions: ${newCount}" or without that option`;
}
