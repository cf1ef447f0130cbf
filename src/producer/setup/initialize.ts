import { findLayout } from "../../cluster/operations/find-layout.ts";
import { type CallLimits, runWithTimeout } from "../../cluster/operations/operation-timeout.ts";
import { brokerTopicNames, partitionCount } from "../../cluster/topics/partition-layout.ts";
import type { ClientContext } from "../../context.ts";
import { DanubeError, fullEntryRequiredError, isDanubeError } from "../../errors.ts";
import { unlessAborted } from "../../lib/abort.ts";
import { now } from "../../lib/time.ts";
import { prepare } from "../../schema/encode.ts";
import { latestGeneration } from "../../wire/generation.ts";
import type { ProducerStateStore } from "../cache/snapshot.ts";
import type { SubscriptionHooks } from "../hooks.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import { extendSubscriptions } from "./added-partitions.ts";
import { applyIntent } from "./intents.ts";
import {
  createTopicProducers,
  releaseTopicProducers,
  resumeTopicProducers,
  stateOf,
  type TopicProducers,
} from "./partition-set.ts";
import { prefetchOwners } from "./prefetch.ts";
import { reliableTopicAdvice } from "./registration.ts";

export interface SetupContext extends ClientContext {
  /** The `cache` option of `connect`. */
  readonly cache: ProducerStateStore | undefined;
}

/** What earlier setups of the topic have left behind. */
export interface SetupHistory {
  /** A live set of the topic's partitions that this client has created. */
  readonly created: ReadonlySet<string>;
  /** A setup that is finishing in the background. Its consumer must disconnect before a message is sent. */
  readonly previous: Promise<void> | undefined;
}

/** How long a pending `subscribe` may delay the producers of a new topic that has settled. */
const consumerWaitMs = 1_000;
const pollMs = 20;

/**
 * Performs the broker calls for `createProducer`, which create the topic, its producers and any subscriptions.
 */
export function setUpProducer(
  context: SetupContext,
  options: ResolvedProducerOptions,
  hooks: SubscriptionHooks | undefined,
  { created, previous }: SetupHistory,
): Promise<TopicProducers> {
  const { cluster, protocol, registry } = context;
  const { topic, schema, subscriptions } = options;

  return runWithTimeout(cluster, limitsOf(context, options), async (signal) => {
    const subscriber = subscriptions?.length ? requireConsumers(hooks) : undefined;
    await unlessAborted(Promise.all([prepare(schema), previous]), signal);
    if (schema.subject !== undefined && protocol.generation() === latestGeneration) {
      registry.resolver.prefetch(schema.subject, signal);
    }
    const topicProducers = subscriber
      ? await setUpWithSubscriptions(context, options, subscriber, created, signal)
      : await setUpTopic(context, options, created, signal);
    const { partitions, all } = topicProducers;
    if (!subscriptions && all[0]?.dispatch() === "reliable" && created.has(all[0].topic)) {
      hooks?.onTopicCreated(topic, partitions);
    }
    if (hooks) {
      await waitForConsumers(context, topic, topicProducers, hooks, signal).catch(releaseAndRethrow(topicProducers));
    }
    return topicProducers;
  });
}

/**
 * Lets the client's consumers of a new topic connect first. Their wait for the topic ends together with the producer's,
 * so even a consumer that started much earlier would miss the first messages.
 */
async function waitForConsumers(
  { cluster: { newTopics, waits } }: SetupContext,
  topic: string,
  { all }: TopicProducers,
  hooks: SubscriptionHooks,
  signal: AbortSignal,
): Promise<void> {
  const deadline = Math.max(...all.map((producer) => newTopics.settledAt(producer.topic))) + consumerWaitMs;
  while (now() < deadline && hooks.isSubscribing(topic)) {
    await waits.until(topic, now() + pollMs, signal);
  }
}

async function setUpWithSubscriptions(
  context: SetupContext,
  options: ResolvedProducerOptions,
  subscriber: SubscriptionHooks,
  created: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<TopicProducers> {
  const { topic } = options;
  const prefetching = subscriber.prefetchSubscriptions(options, signal);
  void prefetchOwners(context.cluster, brokerTopicNames(topic, options.partitions), signal);
  await subscriber.checkSupport(options, signal);
  const topicProducers = await setUpTopic(context, options, created, signal).catch((error) => {
    throw explainMismatch(error, topic);
  });
  const { partitions, all } = topicProducers;
  const checks = await subscriber
    .createMissing(options, { partitions, created, prefetched: await prefetching }, signal)
    .catch(releaseAndRethrow(topicProducers));
  for (const producer of all) {
    // The checks may have found the topic new, and then another owner.
    producer.followOwner();
    const check = checks.get(producer.topic);
    if (check) {
      producer.checkBeforeFirstSend(check);
    }
  }
  return topicProducers;
}

/** Creates the producers, and the topic or partitions that are missing. */
async function setUpTopic(
  context: SetupContext,
  options: ResolvedProducerOptions,
  created: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<TopicProducers> {
  const { cluster } = context;
  const { topic, grow, create } = options;
  const existing = grow ? partitionCount(await findLayout(cluster, topic, signal)) : 0;
  if (create) {
    await applyIntent(context, options, create.intent, signal);
  }
  const producers = await loadOrCreate(context, options, signal);
  if (existing > 0) {
    await extendSubscriptions(cluster, options, producers, { existing, created }, signal).catch(
      releaseAndRethrow(producers),
    );
  }
  return producers;
}

/** Waits until a subscription that this client has just created can receive the producers' messages. */
export async function waitForHold(
  context: ClientContext,
  options: ResolvedProducerOptions,
  topicProducers: TopicProducers,
): Promise<TopicProducers> {
  const { cluster } = context;
  const time = cluster.creations.heldUntil(options.topic);
  if (time === undefined) {
    return topicProducers;
  }
  await runWithTimeout(cluster, limitsOf(context, options), (signal) =>
    cluster.waits.until(options.topic, time, signal),
  ).catch(releaseAndRethrow(topicProducers));
  // The hold may have been extended.
  return waitForHold(context, options, topicProducers);
}

/** Returns a rejection handler that releases the producers and rethrows. */
function releaseAndRethrow(topicProducers: TopicProducers): (error: unknown) => never {
  return (error) => {
    releaseTopicProducers(topicProducers);
    throw error;
  };
}

/** Creates a missing topic by creating a temporary producer, which is how brokers create topics without an intent. */
export async function createTopic(context: ClientContext, options: ResolvedProducerOptions): Promise<void> {
  // Bypasses the caches, which may remember a topic that was deleted.
  const topicProducers = await runWithTimeout(context.cluster, limitsOf(context, options), (signal) =>
    createTopicProducers(context, options, signal),
  );
  releaseTopicProducers(topicProducers);
}

async function loadOrCreate(
  context: SetupContext,
  options: ResolvedProducerOptions,
  signal: AbortSignal,
): Promise<TopicProducers> {
  const cached = await context.cache?.load(options, signal);
  if (cached) {
    return resumeTopicProducers(context, options, cached);
  }
  const topicProducers = await createTopicProducers(context, options, signal);
  context.cache?.save(options, stateOf(topicProducers));
  return topicProducers;
}

function limitsOf({ closing }: ClientContext, { topic, createTimeoutMs, signal }: ResolvedProducerOptions): CallLimits {
  return {
    name: `createProducer for ${topic}`,
    operation: { name: "createProducer", topic },
    timeoutMs: createTimeoutMs,
    // Platforms freeze a function between its warm-up and its first invocation.
    excludesPauses: true,
    closing,
    signal,
  };
}

function requireConsumers(hooks: SubscriptionHooks | undefined): SubscriptionHooks {
  if (!hooks) {
    throw fullEntryRequiredError('"subscriptions"');
  }
  return hooks;
}

/**
 * Rewords a `DISPATCH_MISMATCH` error that the `subscriptions` option caused. The caller may not have set `dispatch`.
 */
function explainMismatch(error: unknown, topic: string): unknown {
  if (isDanubeError(error) && error.code === "DISPATCH_MISMATCH") {
    const message = `"subscriptions" requires a reliable topic, but ${topic} is non-reliable; ${reliableTopicAdvice(topic)}`;
    return new DanubeError(error.code, message, { cause: error });
  }
  return error;
}
