import { findShape } from "../cluster/find-shape.ts";
import { namesAtBrokers, partitionCount } from "../cluster/topic-shape.ts";
import { type CallLimits, withinTime } from "../cluster/within-time.ts";
import type { ClientContext } from "../context.ts";
import { DanubeError, inFullEntries, isDanubeError } from "../errors.ts";
import { unlessAborted } from "../lib/single-flight.ts";
import { now } from "../lib/time.ts";
import { prepare } from "../schema/encode.ts";
import { newest } from "../wire/generation.ts";
import { extendSubscriptions } from "./added-partitions.ts";
import type { SubscriptionHooks } from "./hooks.ts";
import { applyIntent } from "./intents.ts";
import type { ResolvedProducerOptions } from "./options.ts";
import { prefetchOwners } from "./prefetch.ts";
import type { ProducerStateStore } from "./producer-state.ts";
import {
  createTopicProducers,
  releaseTopicProducers,
  resumeTopicProducers,
  stateOf,
  type TopicProducers,
} from "./topic-producers.ts";

export interface SetupContext extends ClientContext {
  /** The `cache` option of `connect`. */
  readonly cache: ProducerStateStore | undefined;
}

/** Performs the broker calls for `createProducer`, which create the topic, its producers and any subscriptions. */
export function setUpProducer(
  context: SetupContext,
  options: ResolvedProducerOptions,
  hooks: SubscriptionHooks | undefined,
): Promise<TopicProducers> {
  const { cluster, protocol, registry } = context;
  const { topic, schema, create, subscriptions, createTimeoutMs } = options;
  const subscriber = subscriptions?.length ? requireConsumers(hooks) : undefined;
  const deadline = now() + createTimeoutMs;

  return cluster.creations.track(async (created) => {
    let confirmed: ReadonlySet<string> = new Set();
    const topicProducers = await withinTime(cluster, limitsOf(context, options), async (signal) => {
      await unlessAborted(prepare(schema), signal);
      if (schema.subject !== undefined && protocol.generation() === newest) {
        registry.resolver.prefetch(schema.subject, signal);
      }
      if (subscriber) {
        void prefetchOwners(cluster, namesAtBrokers(topic, options.partitions), signal);
        confirmed = await subscriber.checkSupport(options, signal);
      }
      const existing = options.grow ? partitionCount(await findShape(cluster, topic, signal)) : 0;
      if (create) {
        await applyIntent(cluster, options, create.intent, signal);
      }
      const producers = await loadOrCreate(context, options, signal).catch((error) => {
        throw subscriber ? explainMismatch(error, topic) : error;
      });
      if (existing > 0 && producers.partitions > existing) {
        await extendSubscriptions(cluster, options, producers, existing, signal);
      }
      return producers;
    });

    const { partitions, all } = topicProducers;
    if (subscriber) {
      const remainingMs = Math.max(1, Math.ceil(deadline - now()));
      await subscriber.createMissing(options, { partitions, created, confirmed }, remainingMs).catch((error) => {
        releaseTopicProducers(topicProducers);
        throw error;
      });
    } else if (!subscriptions && all[0]?.dispatch() === "reliable" && created.has(all[0].topic)) {
      hooks?.onTopicCreated(topic, partitions);
    }
    return topicProducers;
  });
}

/** Creates a missing topic by creating a temporary producer, which is how brokers create topics without an intent. */
export async function createTopic(context: ClientContext, options: ResolvedProducerOptions): Promise<void> {
  // Bypasses the caches, which may remember a topic that was deleted.
  const topicProducers = await withinTime(context.cluster, limitsOf(context, options), (signal) =>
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
    closing,
    signal,
  };
}

function requireConsumers(hooks: SubscriptionHooks | undefined): SubscriptionHooks {
  if (!hooks) {
    throw inFullEntries('"subscriptions"');
  }
  return hooks;
}

/**
 * Rewords a `DISPATCH_MISMATCH` error that the `subscriptions` option caused. The default message suggests omitting the
 * `dispatch` option, which would not help in this case.
 */
function explainMismatch(error: unknown, topic: string): unknown {
  if (isDanubeError(error) && error.code === "DISPATCH_MISMATCH") {
    const message = `"subscriptions" requires a reliable topic, but ${topic} is non-reliable`;
    return new DanubeError(error.code, message, { cause: error });
  }
  return error;
}
