import { createProducer, DispatchStrategy, topicPartitions } from "../../gen/danube/danube_api_wire.ts";
import { createTopic } from "../../gen/danube_admin/danube_admin_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { directTarget, type Target } from "../cluster/connections/connection-pool.ts";
import { type Classification, classify } from "../cluster/errors/error-table.ts";
import { recover } from "../cluster/errors/recovery.ts";
import { partitionIndexOf } from "../cluster/names/topic-name.ts";
import { createFeatureClassifier } from "../cluster/operations/admin-query.ts";
import { waitForAssignment } from "../cluster/operations/owner-retry.ts";
import { type Dispatch, dispatchOfIntent, type Intent } from "../cluster/topics/dispatch.ts";
import { brokerTopicNames, layoutOf, partitionCount } from "../cluster/topics/partition-layout.ts";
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
  /** Replaces the CreateProducer call for a topic without partitions, so that the caller can keep that producer. */
  readonly register?: ((seed: Target) => Promise<void>) | undefined;
}

interface Inspection {
  /** The broker that has listed the topic. It alone receives the creation. */
  readonly seed: Target;
  readonly partitions: number;
  /** The topic or its partitions, as far as they do not exist. */
  readonly missing: readonly string[];
}

const conflicts: readonly string[] = ["TOPIC_CONFLICT", "DISPATCH_MISMATCH"];

/**
 * Creates a missing topic, or the partitions that an interrupted creation has left out, and waits briefly for their
 * owners. Resolves with the number of partitions, which is 0 if the topic is not partitioned.
 *
 * @param grow Whether to add partitions to a topic that has fewer than `spec`.
 */
export function createIfMissing(cluster: Cluster, spec: TopicSpec, signal: AbortSignal, grow = false): Promise<number> {
  const { seeds, brokers, topicCreations, backoff, events, attemptTimeoutMs: timeoutMs } = cluster;
  const { topic, intent, subscriptions } = spec;
  const created = new Set<string>();
  let isCreating = false;

  async function inspect(): Promise<Inspection> {
    isCreating = false;
    const { seed, listed } = await seeds.query(async (url) => {
      const seed = directTarget(url);
      return {
        seed,
        listed: (await brokers.unary(seed, topicPartitions, { topic }, { timeoutMs, signal })).partitions,
      };
    });
    const layout = layoutOf(topic, listed);
    const mayAdd = grow || topicCreations.plannedPartitions(topic) === spec.partitions;
    const usesSpec = layout.kind === "none" || (layout.kind === "partitioned" && mayAdd);
    const partitions = Math.max(partitionCount(layout), usesSpec ? (spec.partitions ?? 0) : 0);
    const existing = new Set(listed);
    return { seed, partitions, missing: brokerTopicNames(topic, partitions).filter((name) => !existing.has(name)) };
  }

  async function create({ seed, missing }: Inspection): Promise<void> {
    if (subscriptions?.length) {
      await checkConsumeAccess(cluster, seed, topic, signal);
    }
    await spec.beforeCreate?.(signal);
    signal.throwIfAborted();
    isCreating = true;
    // Other clients derive the partition count from the highest index. Only with an intent do the other requests wait
    // for that one. Producers save the round trip, so if its request alone is lost, the count is too low until the retry.
    const request = (name: string) => requestCreation(cluster, seed, spec, name, signal);
    const names = missing.toReversed();
    if (intent) {
      await request(names.shift() as string);
    }
    await Promise.all(names.map(request));
  }

  // Every retry lists the topic again. CreateProducer for a topic that its owner is loading would make that broker load
  // it twice (`early-producer-opens-second-log`).
  async function attempt(): Promise<number> {
    for (;;) {
      const inspection = await inspect();
      for (const name of inspection.missing) {
        created.add(name);
      }
      if (inspection.missing.length === 0 || (await runAlone(cluster, topic, signal, () => create(inspection)))) {
        // The calls that need the owners handle a failed lookup.
        const names = brokerTopicNames(topic, inspection.partitions).filter((name) => created.has(name));
        await Promise.allSettled(names.map((name) => waitForAssignment(cluster, name, signal)));
        return inspection.partitions;
      }
    }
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

/** Sends the request that creates one topic or partition. Once sent, it is not canceled. Rejects with `CallFailure`. */
async function requestCreation(
  { brokers, topicCreations, attemptTimeoutMs: timeoutMs }: Cluster,
  seed: Target,
  { topic, dispatch, intent, subject, register, producerName = "danube-js" }: TopicSpec,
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
  try {
    if (intent) {
      await brokers.unary(seed, createTopic, { name, intent, schemaSubject: subject }, limits);
    } else {
      await (register && name === topic ? register(seed) : brokers.unary(seed, createProducer, producer, limits));
    }
  } catch (reason) {
    if (!hasCreatedTopic(reason) && !isConcurrentCreation(reason, name) && !isServedElsewhere(reason)) {
      throw reason;
    }
  }
}

function isServedElsewhere(reason: unknown): boolean {
  return reason instanceof Error && /exists but is served by another broker/i.test(reason.message);
}

/** Rejects if the client could not create subscriptions, so that it does not leave a topic without them. */
async function checkConsumeAccess(cluster: Cluster, target: Target, topic: string, signal: AbortSignal): Promise<void> {
  await isSubscriptionLoaded(cluster, { target, topic }, noSubscription, signal).catch((reason) => {
    const { error } = classifyConsumerError("Subscribe", reason, topic);
    // Any other failure says nothing about the permission.
    if (error.code === "PERMISSION_DENIED") {
      throw new DanubeError(error.code, `cannot create the subscriptions of ${topic}: ${error.message}`, {
        cause: error,
      });
    }
  });
}
