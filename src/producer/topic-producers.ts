import { findShape } from "../cluster/find-shape.ts";
import type { Owner } from "../cluster/ownership.ts";
import { namesAtBrokers, partitionCount, partitionName, type TopicShape } from "../cluster/topic-shape.ts";
import type { ClientContext } from "../context.ts";
import { DanubeError, isDanubeError } from "../errors.ts";
import { withDetails } from "../lib/error-details.ts";
import { createProducerCall } from "./create-producer-call.ts";
import type { ResolvedProducerOptions } from "./options.ts";
import { currentShape, prefetchOwners, prefetchShape } from "./prefetch.ts";
import type { TopicProducersState } from "./producer-state.ts";
import { createTopicProducer, type TopicProducer, type TopicProducerOptions } from "./topic-producer.ts";

/** The producers of a topic on their owners: one of a plain topic, one of each partition. */
export interface TopicProducers {
  /** 0 for a plain topic. */
  partitions: number;
  all: TopicProducer[];
}

/** Creates the producers on the owners of the topic or its partitions. A missing topic is created with them. */
export async function createTopicProducers(
  context: ClientContext,
  options: ResolvedProducerOptions,
  signal: AbortSignal,
): Promise<TopicProducers> {
  const candidates: TopicProducer[] = [];
  let result: TopicProducers | undefined;
  try {
    result = await attach(context, options, candidates, signal);
    return result;
  } finally {
    const kept = new Set(result?.all);
    releaseTopicProducers({ all: candidates.filter((candidate) => !kept.has(candidate)) });
  }
}

/** Releases producers that will not be used. */
export function releaseTopicProducers({ all }: Pick<TopicProducers, "all">): void {
  for (const topicProducer of all) {
    topicProducer.leave();
  }
}

/** What is known of the producers, for others. */
export function stateOf({ partitions, all }: TopicProducers): TopicProducersState {
  return { partitions, producers: all.map((topicProducer) => topicProducer.state) };
}

/** The producers that are remembered. Does no I/O: what of them is gone, or has moved, is found out by the first message. */
export function resumeTopicProducers(
  context: ClientContext,
  options: ResolvedProducerOptions,
  { partitions, producers }: TopicProducersState,
): TopicProducers {
  const one = topicProducerFactory(context, options, []);
  return { partitions, all: producers.map((state, i) => one({ state }, partitions > 0 ? i : undefined)) };
}

/** Makes the topic producer of a plain topic, or of one of its partitions. */
function topicProducerFactory(
  { cluster, protocol, registry }: ClientContext,
  options: ResolvedProducerOptions,
  candidates: TopicProducer[],
) {
  const { topic, name, dispatch, access, retention, schema } = options;
  const withWarnings = schema.warning?.(schema, cluster.events.warn) ?? schema;
  const createOnBroker = createProducerCall(
    protocol,
    withWarnings,
    schema.subject === undefined ? undefined : registry,
  );
  return (known: Pick<TopicProducerOptions, "state" | "likely" | "shape">, partition: number | undefined) => {
    const plain = partition === undefined;
    const names = plain ? { topic, name } : { topic: partitionName(topic, partition), name: `${name}-${partition}` };
    const topicProducer = createTopicProducer(cluster, createOnBroker, {
      ...names,
      dispatch,
      access,
      retention,
      plain,
      ...(options.create === false && { mustExist: true }),
      ...known,
    });
    candidates.push(topicProducer);
    return topicProducer;
  };
}

async function attach(
  context: ClientContext,
  options: ResolvedProducerOptions,
  candidates: TopicProducer[],
  signal: AbortSignal,
): Promise<TopicProducers> {
  const { cluster } = context;
  const { topic, partitions, dispatch } = options;
  const one = topicProducerFactory(context, options, candidates);
  if (partitions === undefined) {
    const shape = prefetchShape(cluster, topic, signal);
    const plain = one({ shape }, undefined);
    const get = () => plain.get(signal).then(() => 0);
    const adopted = await get().catch((reason) =>
      adoptPartitions(reason, () => currentShape(cluster, topic, shape, signal)),
    );
    if (adopted > 0) {
      return attachPartitions(adopted, adopted, lookUp(adopted));
    }
    await get();
    return { partitions: 0, all: [plain] };
  }
  const owners = lookUp(partitions);
  const shape = await findShape(cluster, topic, signal);
  checkShape(shape, options, partitions);
  return attachPartitions(partitions, partitionCount(shape), owners);

  function lookUp(count: number): Promise<(Owner | undefined)[]> {
    return prefetchOwners(cluster, namesAtBrokers(topic, count), signal);
  }

  async function attachPartitions(count: number, existing: number, owners: Promise<(Owner | undefined)[]>) {
    // A missing partition must get the dispatch of the others, so one of those goes first unless all are served.
    const copiesDispatch = dispatch === undefined && existing > 0 && !(await owners).every((owner) => owner?.certain);
    const known = copiesDispatch ? one({}, existing - 1) : undefined;
    const like = await known?.get(signal);
    if (like && !like.dispatchIsSure && count > existing) {
      const message = `${topic} cannot grow unless "dispatch" is given: brokers of 0.4 do not tell it`;
      throw withDetails(new DanubeError("UNSUPPORTED", message), { options: ["dispatch"] });
    }
    const all = Array.from({ length: count }, (_, i) =>
      known && i === existing - 1 ? known : one({ likely: known?.dispatch() ?? (i > 0 ? dispatch : undefined) }, i),
    );
    await Promise.all(all.map((topicProducer) => topicProducer.get(signal)));
    return { partitions: count, all };
  }
}

/**
 * Only what the broker refuses as a plain topic can be a partitioned one. Throws `reason` where it is none. 0 for a plain
 * one: where two create it at once, brokers take the other's for a partition of it.
 */
async function adoptPartitions(reason: unknown, queryShape: () => Promise<TopicShape>): Promise<number> {
  if (!isDanubeError(reason) || reason.code !== "TOPIC_CONFLICT") {
    throw reason;
  }
  const shape = await queryShape();
  if (shape.kind === "none") {
    throw reason;
  }
  return partitionCount(shape);
}

function checkShape(shape: TopicShape, { topic, grow }: ResolvedProducerOptions, partitions: number): void {
  if (shape.kind === "plain") {
    throw new DanubeError("TOPIC_CONFLICT", `${topic} exists without partitions, and ${partitions} are asked for`);
  }
  if (shape.kind === "none" || shape.partitions === partitions || (grow && shape.partitions < partitions)) {
    return;
  }
  const remedy = shape.partitions < partitions ? '; "grow: true" adds them, and moves keys' : "";
  const message = `${topic} has ${shape.partitions} partitions, and ${partitions} are asked for${remedy}`;
  throw new DanubeError("TOPIC_CONFLICT", message);
}
