import { createTopic } from "../../../gen/danube_admin/danube_admin_wire.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { directTarget } from "../../cluster/connections/connection-pool.ts";
import { recover } from "../../cluster/errors/recovery.ts";
import { createFeatureClassifier } from "../../cluster/operations/admin-query.ts";
import { findLayout } from "../../cluster/operations/find-layout.ts";
import { dispatchOfIntent, type Intent } from "../../cluster/topics/dispatch.ts";
import { brokerTopicNames } from "../../cluster/topics/partition-layout.ts";
import type { ClientContext } from "../../context.ts";
import { unlessAborted } from "../../lib/abort.ts";
import { isStatusFailure } from "../../transport/call-failure.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import { checkPartition, findMatchingLayout } from "./partition-set.ts";

interface TopicWithIntent {
  readonly topic: string;
  readonly intent: Intent;
  readonly partitions?: number | undefined;
  /** The registered subject to bind the topic to. A producer cannot do that once the topic exists. */
  readonly subject?: string | undefined;
}

/**
 * Creates a missing topic, or its missing partitions, with an intent. This requires the admin API. The admin API is
 * called only if something is missing, so clients need no admin permission to use an existing topic.
 * `validate` runs before the first creation, and can reject to prevent it.
 */
export async function createWithIntent(
  cluster: Cluster,
  { topic, intent, partitions, subject }: TopicWithIntent,
  signal: AbortSignal,
  validate?: () => Promise<unknown>,
): Promise<void> {
  const { seeds, brokers, topicCreations, backoff, events, attemptTimeoutMs: timeoutMs } = cluster;
  const alternative = `the closest alternative is dispatch: "${dispatchOfIntent(intent)}"`;
  const classify = createFeatureClassifier({ name: `the intent "${intent}"`, alternative });
  let validated: Promise<unknown> | undefined;
  // Create the highest-numbered partition first, because other clients derive the partition count from its index.
  for (const name of brokerTopicNames(topic, partitions).reverse()) {
    const limits = { timeoutMs, signal, mayCreateTopic: true, onCreating: () => topicCreations.markRequested(name) };
    const request = { name, intent, ...(subject !== undefined && { schemaSubject: subject }) };
    const create = (url: string) =>
      brokers.unary(directTarget(url), createTopic, request, limits).catch((reason) => {
        // Ignore the error if another client created the topic first.
        if (!(isStatusFailure(reason) && reason.message.includes(`'${name}' already exists`))) {
          throw reason;
        }
      });
    if ((await findLayout(cluster, name, signal)).kind === "none") {
      validated ??= validate?.();
      await validated;
      await recover(() => unlessAborted(seeds.query(create), signal), {
        backoff,
        events,
        topic,
        signal,
        classify: (reason) => classify("CreateTopic", reason, name),
      });
    }
  }
}

/** The `create: { intent }` step of `createProducer`: creates the topic, or its missing partitions. */
export async function applyIntent(
  context: ClientContext,
  options: ResolvedProducerOptions,
  intent: Intent,
  signal: AbortSignal,
): Promise<void> {
  const { cluster, registry } = context;
  const { topic, partitions, schema } = options;
  const wanted = { topic, intent, partitions, subject: schema.subject };
  const layout = await findMatchingLayout(cluster, options, signal);
  if (layout.kind === "none") {
    await createWithIntent(cluster, wanted, signal, () => registry.resolver.resolve(schema, signal));
  } else if (layout.kind === "partitioned") {
    // Fill in missing partitions here, because a producer would create them without the intent. Brokers do not report
    // the intent of a topic, so only the dispatch strategy that it implies can be validated.
    await createWithIntent(cluster, { ...wanted, partitions: partitions ?? layout.partitions }, signal, () =>
      checkPartition(context, options, layout.partitions - 1, signal),
    );
  }
}
