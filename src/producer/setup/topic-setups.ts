import { isDanubeError } from "../../errors.ts";
import { createPendingTasks } from "../../lib/pending-tasks.ts";
import { now } from "../../lib/time.ts";
import { waitFor } from "../../lib/timeout.ts";
import type { SubscriptionHooks } from "../hooks.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import { type SetupAttempt, type SetupContext, setUpProducer } from "./initialize.ts";
import { releaseTopicProducers, type TopicProducers } from "./partition-set.ts";
import { runUnattended } from "./unattended-setup.ts";

/**
 * Ensures that a topic that the client has created gets its `subscriptions`, even if the caller stops waiting. The topic
 * would otherwise acknowledge the messages of producers that do not list them, without keeping those messages.
 */
export interface TopicSetups {
  /** Sets up a producer. If that is interrupted after it has created the topic, finishes the topic in the background. */
  run(options: ResolvedProducerOptions, hooks: SubscriptionHooks | undefined): Promise<TopicProducers>;
  /** Like `run`, for a consumer that has found the topic missing. */
  createTopic(options: ResolvedProducerOptions, hooks: SubscriptionHooks): Promise<void>;
  /**
   * Repeats an interrupted setup in the background, if it was waiting for the subscriptions of an existing topic. Each
   * request of a Worker would otherwise restart that wait, and none with a short limit could publish after a restart.
   */
  continueWait(
    options: ResolvedProducerOptions,
    hooks: SubscriptionHooks | undefined,
    onReady: (producers: TopicProducers) => void,
  ): void;
  /** Repeats the setup of a running producer, even while the client closes. See `runUnattended` for its errors. */
  restore(options: ResolvedProducerOptions, hooks: SubscriptionHooks | undefined): Promise<void>;
  /** Waits for the topics that are being finished, for a few seconds at most. Resolves with the unused time. */
  finish(timeoutMs?: number): Promise<number>;
}

/** The codes of a setup that has ended because of its caller, rather than because of the broker's response. */
const interruptions: readonly string[] = ["CANCELED", "CLOSED", "TIMEOUT"];
const closeTimeoutMs = 5_000;

export function isInterruption(error: unknown): boolean {
  return isDanubeError(error) && interruptions.includes(error.code);
}

export function createTopicSetups(context: SetupContext): TopicSetups {
  const { topicCreations, ownership, waitUntil } = context.cluster;
  /** The setups that a closing client waits for, including their background work. */
  const { pending: active, keepOpenUntil } = createPendingTasks();
  const backgroundByTopic = new Map<string, Promise<void>>();

  function completeTopic(options: ResolvedProducerOptions, hooks: SubscriptionHooks | undefined, wasMissing = false) {
    const attempt: SetupAttempt = { previous: backgroundByTopic.get(options.topic), wasMissing, isTopicOnly: true };
    return runUnattended(context, options, (scope, limited) =>
      setUpProducer({ ...context, ...scope }, limited, hooks, attempt).then(releaseTopicProducers),
    );
  }

  async function finishInBackground(options: ResolvedProducerOptions, hooks: SubscriptionHooks | undefined) {
    // If this fails too, the next attempt of this client creates the subscriptions.
    const finished = completeTopic(options, hooks).catch(() => {});
    backgroundByTopic.set(options.topic, finished);
    await finished;
    if (backgroundByTopic.get(options.topic) === finished) {
      backgroundByTopic.delete(options.topic);
    }
  }

  function run(options: ResolvedProducerOptions, hooks: SubscriptionHooks | undefined, attempt?: SetupAttempt) {
    const result = setUpProducer(context, options, hooks, {
      previous: backgroundByTopic.get(options.topic),
      ...attempt,
    });
    waitUntil?.(result);
    if (options.subscriptions?.length) {
      const isUnfinished = (error: unknown) => isInterruption(error) && topicCreations.isUnfinished(options.topic);
      keepOpenUntil(result.catch((error) => (isUnfinished(error) ? finishInBackground(options, hooks) : undefined)));
    }
    return result;
  }

  return {
    run: (options, hooks) => run(options, hooks),
    createTopic: (options, hooks) =>
      run(options, hooks, { wasMissing: true, isTopicOnly: true }).then(releaseTopicProducers),
    continueWait(options, hooks, onReady) {
      const { topic, subscriptions } = options;
      if (subscriptions?.length && ownership.isNew(topic)) {
        runUnattended(context, options, async (scope, limited) => {
          const producers = await setUpProducer({ ...context, ...scope }, limited, hooks, {});
          onReady(producers);
          releaseTopicProducers(producers);
        }).catch(() => {});
      }
    },
    restore(options, hooks) {
      const result = completeTopic(options, hooks, true);
      keepOpenUntil(result);
      return result;
    },
    async finish(timeoutMs = closeTimeoutMs) {
      const startedAt = now();
      if (active.size > 0) {
        await waitFor(Promise.all(active), Math.min(timeoutMs, closeTimeoutMs));
      }
      return Math.max(0, Math.round(closeTimeoutMs - (now() - startedAt)));
    },
  };
}
