import { createProducer, DispatchStrategy } from "../../gen/danube/danube_api_wire.ts";
import { createTopic } from "../../gen/danube_admin/danube_admin_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { directTarget } from "../cluster/connections/connection-pool.ts";
import { type Classification, classify } from "../cluster/errors/error-table.ts";
import { recover } from "../cluster/errors/recovery.ts";
import { partitionIndexOf } from "../cluster/names/topic-name.ts";
import { createFeatureClassifier } from "../cluster/operations/admin-query.ts";
import { waitForAssignment } from "../cluster/operations/owner-retry.ts";
import { type Dispatch, dispatchOfIntent, type Intent } from "../cluster/topics/dispatch.ts";
import { brokerTopicNames, layoutOf, listNames, partitionCount } from "../cluster/topics/partition-layout.ts";
import { hasCreatedTopic, isConcurrentCreation } from "../cluster/topics/topic-creations.ts";
import { DanubeError, isDanubeError } from "../errors.ts";
import type { SubscriptionSpec } from "./ensure-subscription.ts";
import { isSubscriptionLoaded, noSubscription } from "./loaded-subscription.ts";
import { runAlone } from "./run-alone.ts";
import { classifyConsumerError } from "./subscribe-errors.ts";

/** A topic as it is to be created. An existing topic keeps its own settings. */
export interface TopicSpec {
  readonly topic: string;
  readonly partitions?: number | undefined;
  /** Default: `"non-reliable"`. */
  readonly dispatch?: Dispatch | undefined;
  /** Requires `ManageTopic`, but only if the topic is missing. */
  readonly intent?: Intent | undefined;
  readonly subscriptions?: readonly SubscriptionSpec[] | undefined;
  /** Without an intent, a producer creates the topic. It keeps its place in the producer limit. */
  readonly producerName?: string | undefined;
  /** The subject to bind the topic to. A producer cannot do that once the topic exists. */
  readonly subject?: string | undefined;
  /** Runs before anything is created, and can reject to prevent it. */
  readonly beforeCreate?: ((signal: AbortSignal) => Promise<unknown>) | undefined;
}

/**
 * Creates a missing topic, or the partitions that an interrupted creation has left out, and waits briefly for their
 * owners. Resolves with the number of partitions, which is 0 if the topic is not partitioned.
 *
 * @param grow Whether to add partitions to a topic that has fewer than `spec`.
 */
export function createIfMissing(cluster: Cluster, spec: TopicSpec, signal: AbortSignal, grow = false): Promise<number> {
  const { topicCreations, backoff, events } = cluster;
  const { topic, intent, subscriptions } = spec;
  let missing: string[] = [];
  let isCreating = false;

  async function findMissing(): Promise<number> {
    isCreating = false;
    const listed = await listNames(cluster, topic, signal);
    const layout = layoutOf(topic, listed);
    const mayAdd = grow || topicCreations.plannedPartitions(topic) === spec.partitions;
    const usesSpec = layout.kind === "none" || (layout.kind === "partitioned" && mayAdd);
    const count = Math.max(partitionCount(layout), usesSpec ? (spec.partitions ?? 0) : 0);
    const existing = new Set(listed);
    missing = brokerTopicNames(topic, count).filter((name) => !existing.has(name));
    return count;
  }

  async function create(names: readonly string[]): Promise<void> {
    if (subscriptions?.length) {
      await checkConsumeAccess(cluster, topic, signal);
    }
    await spec.beforeCreate?.(signal);
    signal.throwIfAborted();
    isCreating = true;
    // The last partition goes first, because other clients derive the partition count from its index.
    await Promise.all(names.toReversed().map((name) => requestCreation(cluster, spec, name, signal)));
  }

  // Every retry lists the topic again. CreateProducer for a topic that its owner is loading would make that broker load
  // it twice (`early-producer-opens-second-log`).
  async function attempt(): Promise<number> {
    const created = new Set<string>();
    let count: number;
    do {
      count = await findMissing();
      for (const name of missing) {
        created.add(name);
      }
    } while (missing.length > 0 && !(await runAlone(cluster, topic, signal, () => create(missing))));
    // The calls that need the owners handle a failed lookup.
    await Promise.allSettled(Array.from(created, (name) => waitForAssignment(cluster, name, signal)));
    return count;
  }

  function classifyFailure(reason: unknown): Classification {
    if (isDanubeError(reason) && !reason.retryable) {
      return { error: reason, action: "fail" };
    }
    if (!isCreating || !intent) {
      const { error, action } = classify(isCreating ? "CreateProducer" : "TopicPartitions", reason, topic);
      // Another client has just created the topic with other settings, which the next attempt accepts.
      return { error, action: conflicts.includes(error.code) ? "retry-limited" : action };
    }
    const alternative = `the closest alternative is dispatch: "${dispatchOfIntent(intent)}"`;
    return createFeatureClassifier({ name: `the intent "${intent}"`, alternative })("CreateTopic", reason, topic);
  }

  return recover(attempt, { backoff, events, topic, signal, classify: classifyFailure });
}

const conflicts: readonly string[] = ["TOPIC_CONFLICT", "DISPATCH_MISMATCH", "SCHEMA_MISMATCH"];

/** Sends the request that creates one topic or partition. Once sent, it is not canceled. Rejects with `CallFailure`. */
async function requestCreation(
  { seeds, brokers, topicCreations, attemptTimeoutMs: timeoutMs }: Cluster,
  { topic, dispatch, intent, subject, producerName = "danube-js" }: TopicSpec,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  const limits = { timeoutMs, signal, mayCreateTopic: true, onCreating: () => topicCreations.markRequested(name) };
  const producer = {
    topicName: name,
    producerName: name === topic ? producerName : `${producerName}-${partitionIndexOf(name)}`,
    dispatchStrategy: dispatch === "reliable" ? DispatchStrategy.Reliable : DispatchStrategy.NonReliable,
    schemaRef: subject === undefined ? undefined : { subject },
  };
  const send = (url: string): Promise<unknown> =>
    intent
      ? brokers.unary(directTarget(url), createTopic, { name, intent, schemaSubject: subject }, limits)
      : brokers.unary(directTarget(url), createProducer, producer, limits);
  await seeds.query((url) =>
    send(url).catch((reason) => {
      if (!hasCreatedTopic(reason) && !isConcurrentCreation(reason, name) && !isServedElsewhere(reason)) {
        throw reason;
      }
    }),
  );
}

function isServedElsewhere(reason: unknown): boolean {
  return reason instanceof Error && /exists but is served by another broker/i.test(reason.message);
}

/** Rejects if the client could not create subscriptions, so that it does not leave a topic without them. */
async function checkConsumeAccess(cluster: Cluster, topic: string, signal: AbortSignal): Promise<void> {
  const query = (url: string) =>
    isSubscriptionLoaded(cluster, { target: directTarget(url), topic }, noSubscription, signal);
  await cluster.seeds.query(query).catch((reason) => {
    const { error } = classifyConsumerError("Subscribe", reason, topic);
    // Any other failure says nothing about the permission.
    if (error.code === "PERMISSION_DENIED") {
      throw new DanubeError(error.code, `cannot create the subscriptions of ${topic}: ${error.message}`, {
        cause: error,
      });
    }
  });
}
