import { isDanubeError } from "../../errors.ts";
import { now } from "../../lib/time.ts";
import { waitFor } from "../../lib/timeout.ts";
import type { SubscriptionHooks } from "../hooks.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import { type SetupContext, setUpProducer, waitForHold } from "./initialize.ts";
import { releaseTopicProducers, type TopicProducers } from "./partition-set.ts";
import { cancelWithoutBroker } from "./unattended-setup.ts";

/**
 * Ensures that a topic that the client has created gets its `subscriptions`, even if the caller stops waiting. No other
 * client could create them safely without the admin API, and the topic would acknowledge messages without keeping them.
 */
export interface TopicSetups {
  /** Sets up a producer. If that is interrupted after it has created the topic, finishes the topic in the background. */
  run(options: ResolvedProducerOptions, hooks: SubscriptionHooks | undefined): Promise<TopicProducers>;
  /** Waits for the topics that are being finished, for a few seconds at most. Resolves with the unused time. */
  finish(timeoutMs?: number): Promise<number>;
}

/** The codes of a setup that has ended because of its caller, rather than because of the broker's response. */
const interruptions: readonly string[] = ["CANCELED", "CLOSED", "TIMEOUT"];
const closeTimeoutMs = 5_000;

export function createTopicSetups(context: SetupContext): TopicSetups {
  const { creations, brokers, retries, closed } = context.cluster;
  /** The setups with `subscriptions`, including their background work. */
  const active = new Set<Promise<unknown>>();
  const backgroundByTopic = new Map<string, Promise<void>>();

  function attempt(scope: SetupContext, options: ResolvedProducerOptions, hooks: SubscriptionHooks | undefined) {
    const { topic, partitions, subscriptions = [] } = options;
    const previous = backgroundByTopic.get(topic);
    const plan = { topic, partitions, subscriptions: subscriptions.map(({ name }) => name) };
    return creations.track(plan, (created) => setUpProducer(scope, options, hooks, { created, previous }));
  }

  async function finishInBackground(options: ResolvedProducerOptions, hooks: SubscriptionHooks | undefined) {
    const controller = new AbortController();
    const watch = retries.watch(options.topic, options.schema.subject);
    const stopChecking = cancelWithoutBroker(brokers, watch, () => controller.abort());
    // The caller's timeout may be what was too short.
    const limits = { createTimeoutMs: Math.max(options.createTimeoutMs, closeTimeoutMs), signal: controller.signal };
    // If this fails too, the next attempt of this client creates the subscriptions.
    const finished = attempt({ ...context, closing: closed }, { ...options, ...limits }, hooks).then(
      releaseTopicProducers,
      () => {},
    );
    backgroundByTopic.set(options.topic, finished);
    await finished;
    stopChecking();
    watch.stop();
    if (backgroundByTopic.get(options.topic) === finished) {
      backgroundByTopic.delete(options.topic);
    }
  }

  return {
    run(options, hooks) {
      const result = attempt(context, options, hooks);
      if (options.subscriptions?.length) {
        const isUnfinished = (error: unknown) =>
          isDanubeError(error) && interruptions.includes(error.code) && creations.isUnfinished(options.topic);
        const settled: Promise<unknown> = result
          .catch((error) => (isUnfinished(error) ? finishInBackground(options, hooks) : undefined))
          .then(() => active.delete(settled));
        active.add(settled);
      }
      return result.then((topicProducers) => waitForHold(context, options, topicProducers));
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
