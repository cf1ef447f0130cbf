import type { Cluster } from "../cluster/cluster.ts";
import { brokerTopicNames } from "../cluster/topics/partition-layout.ts";
import type { SetupProgress } from "../cluster/topics/topic-creations.ts";
import { createIfMissing, type TopicSpec } from "./create-topic.ts";
import { ensureSubscriptions } from "./ensure-subscriptions.ts";
import { runUnattended } from "./unattended.ts";

/** With 1,000 concurrent creations, a cluster of three brokers leaves some topics unassigned. */
const maxConcurrentCreations = 20;

/**
 * Creates a topic that its caller has found missing, with its subscriptions. They start at the earliest message, even
 * if another client has created the topic meanwhile, so no message is lost to a race. Idempotent. Resolves with the
 * number of partitions. Retries until `signal` aborts, and rejects with `DanubeError`.
 */
export function ensureTopic(cluster: Cluster, spec: TopicSpec, signal: AbortSignal): Promise<number> {
  return trackSetup(cluster, spec, signal, () => provision(cluster, spec, () => true, signal));
}

/**
 * Runs a setup that may create a topic. If `signal` interrupts it after that, the topic gets its subscriptions in the
 * background. It would otherwise acknowledge the messages of producers that do not list them, without keeping those
 * messages for them.
 */
export function trackSetup<T>(
  cluster: Cluster,
  spec: TopicSpec,
  signal: AbortSignal,
  setUp: (progress: SetupProgress) => Promise<T>,
): Promise<T> {
  const { topicCreations, brokers } = cluster;
  const result = topicCreations.track(spec, setUp);
  const finish = (signal: AbortSignal) =>
    topicCreations.track(spec, ({ created }) => provision(cluster, spec, (name) => created.has(name), signal));
  // If that fails too, the next setup of this client creates the subscriptions.
  const finishIfInterrupted = () =>
    signal.aborted && topicCreations.isUnfinished(spec.topic) ? runUnattended(cluster, spec, finish) : undefined;
  if (spec.subscriptions?.length) {
    brokers.keepOpenUntil(result.catch(finishIfInterrupted));
  }
  return result;
}

async function provision(
  cluster: Cluster,
  spec: TopicSpec,
  isNew: (name: string) => boolean,
  signal: AbortSignal,
): Promise<number> {
  const { topicCreations } = cluster;
  const queue = `creation ${topicCreations.queued++ % maxConcurrentCreations}`;
  for (;;) {
    const partitions = await topicCreations.lock(queue, signal, () => createIfMissing(cluster, spec, signal));
    const names = brokerTopicNames(spec.topic, partitions);
    if (await ensureSubscriptions(cluster, names, spec.subscriptions ?? [], { isNew, signal })) {
      return partitions;
    }
  }
}
