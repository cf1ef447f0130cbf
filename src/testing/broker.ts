import { Code, ConnectError } from "@connectrpc/connect";
import type { StreamMessage } from "../../gen/danube/danube_api_pb.ts";
import { ErrorType } from "../../gen/danube_0_4/danube_api_pb.ts";
import type { ConsumerEntry } from "./consumers/subscription.ts";
import { panic } from "./lib/panic.ts";
import { randomId } from "./lib/random-id.ts";
import { MetricsRegistry } from "./metrics/registry.ts";
import type { ClusterContext } from "./state/cluster-context.ts";
import { isAssignedTo, type TopicRecord } from "./state/metadata.ts";
import { canCreationRace, createWithoutLock } from "./topics/creation-race.ts";
import type { RequestedProducer } from "./topics/producer-request.ts";
import { rewindLog } from "./topics/rewind-log.ts";
import { loadTopic, type ProducerEntry, type Topic, type UnloadCause } from "./topics/topic.ts";
import { createTopicRecord } from "./topics/topic-record.ts";
import { notServedError } from "./versions/errors.ts";
import { hasFeature } from "./versions/features.ts";

/**
 * A broker and its loaded topics. Its responses match those of a real broker, including the exact text of the error
 * messages that clients inspect.
 */
export interface Broker {
  readonly index: number;
  readonly loadedTopics: Map<string, Topic>;
  readonly metrics: MetricsRegistry | undefined;
  /** The length of each log that a query has opened, by topic. Used only by the bug `log-query-opens-stale-log`. */
  readonly staleLogs: Map<string, number>;
  /** The topic name of each producer whose topic was deleted. An old standalone broker does not unregister them. */
  readonly staleProducers: Map<bigint, string>;
  /** Returns the log that an admin query reads, which is empty unless this broker serves the topic. */
  openLog(topic: string): Topic["log"];
  /** Loads a topic that is assigned to this broker. */
  load(record: TopicRecord): Topic;
  unload(topic: string, cause?: UnloadCause): void;
  createProducer(request: RequestedProducer): bigint | Promise<bigint>;
  /** Stores a topic's metadata without assigning the topic to a broker, unless the topic exists. */
  createWithoutOwner(request: RequestedProducer): void;
  publish(message: StreamMessage): Promise<unknown> | undefined;
  hasProducer(id: bigint): boolean;
  /** Adds a consumer to a loaded topic and returns its ID. Consumers never create topics. */
  join(topic: string, join: (topic: Topic) => Promise<bigint>): Promise<bigint>;
  findConsumer(id: bigint): ConsumerEntry | undefined;
  /** Does nothing for an unknown ID. */
  closeConsumer(id: bigint): void;
  /** Returns the lock of a consumer's topic. */
  lockOf(consumerId: bigint): Topic["lock"] | undefined;
}

export function createBroker(index: number, clusterContext: ClusterContext): Broker {
  const { metadata, options, standalone, version, errors, resolveTopicName, observer } = clusterContext;
  const { faults } = clusterContext.dispatch;
  const { enforceExclusive = false, autoCreateTopics = true, maxProducersPerTopic = 0, maxMessageSize = 0 } = options;
  const comparesDispatch = hasFeature(version, "dispatchCompared");
  const softDispatch = hasFeature(version, "softDispatch");
  const checksProducerTopic = hasFeature(version, "producerTopicCheck");
  const hasOldRouting = hasFeature(version, "oldRouting");
  // Versions whose CreateProducer request has `reliableOptions` use an older error message.
  const wrongBrokerMessage = hasFeature(version, "reliableOptions")
    ? "The topic exist on the namespace but it is served by another broker, redo the Lookup request"
    : "The topic exists but is served by another broker, redo the Lookup request";
  const loadedTopics = new Map<string, Topic>();
  // The topic of each producer and consumer ID. As in real brokers, IDs are looked up across all loaded topics.
  const producers = new Map<bigint, Topic>();
  const consumers = new Map<bigint, Topic>();
  const staleProducers = new Map<bigint, string>();
  const metrics = options.metrics ? new MetricsRegistry(String(index)) : undefined;
  const staleLogs = new Map<string, number>();
  const topicsWithSecondLog = new WeakSet<Topic>();

  function load(record: TopicRecord): Topic {
    const staleLength = staleLogs.get(record.name);
    if (staleLength !== undefined) {
      staleLogs.delete(record.name);
      rewindLog(record, staleLength, "log-query-opens-stale-log", observer);
    }
    const topic =
      loadedTopics.get(record.name) ?? loadTopic(record, clusterContext, index, metrics, (id) => consumers.delete(id));
    loadedTopics.set(record.name, topic);
    return topic;
  }

  /** Returns the topic if this broker serves it or considers itself the topic's owner. */
  function findLocalTopic(name: string): Topic | undefined {
    const topic = loadedTopics.get(name);
    const record = metadata.topics.get(name);
    return topic ?? (record && !standalone && metadata.findBroker(name) === index ? loadEagerly(record) : undefined);
  }

  /** Loads a topic for a client's call, which races with the load that the assignment has started. */
  function loadEagerly(record: TopicRecord): Topic {
    const topic = load(record);
    const isNew = record.storedLength === undefined;
    if (faults.has("early-producer-opens-second-log") && isNew && isAssignedTo(record, index)) {
      topicsWithSecondLog.add(topic);
    }
    return topic;
  }

  /** Returns a topic that this broker serves. A missing topic is created only if `request` holds a producer request. */
  function resolveTopic(name: string, request: RequestedProducer | undefined): Topic {
    if (metadata.deletingTopics.has(name)) {
      throw new ConnectError(`topic ${name} is being deleted, retry in a moment`, Code.Unavailable);
    }
    const topic = findLocalTopic(name);
    if (topic) {
      return topic;
    }
    if (metadata.topics.has(name)) {
      throw errors.create(wrongBrokerMessage, Code.Unavailable, ErrorType.SERVICE_NOT_READY);
    }
    if (!request || !autoCreateTopics) {
      throw errors.topicNotFound(`Unable to find the topic: ${name}`);
    }
    const record = addRecord(name, request);
    if (standalone) {
      const created = load(record);
      metadata.schemaBindings.bindNewTopic(name, request.subject);
      return created;
    }
    assignNewTopic(record, request);
    throw topicCreatedError();
  }

  function addRecord(name: string, request: RequestedProducer): TopicRecord {
    const record = createTopicRecord(clusterContext, { ...request, topic: name });
    metadata.topics.set(name, record);
    return record;
  }

  function assignNewTopic(record: TopicRecord, { subject }: RequestedProducer): void {
    clusterContext.assignTopic(record);
    metadata.schemaBindings.bindNewTopic(record.name, subject);
  }

  function topicCreatedError(): ConnectError {
    return errors.create(
      "The topic metadata was created, need to redo the lookup to find the correct broker",
      Code.Unavailable,
      ErrorType.SERVICE_NOT_READY,
    );
  }

  function attachProducer(topic: Topic, { name, exclusive }: RequestedProducer): bigint {
    const topicProducers = [...topic.producers.values()];
    const existing = topicProducers.find((producer) => producer.name === name);
    if (existing) {
      return existing.id;
    }
    if (maxProducersPerTopic > 0 && topicProducers.length >= maxProducersPerTopic) {
      throw new ConnectError(
        `Producer limit reached for topic ${topic.record.name}. Current: ${topicProducers.length}, Limit: ${maxProducersPerTopic}`,
        Code.ResourceExhausted,
      );
    }
    if (
      enforceExclusive &&
      topicProducers.length > 0 &&
      (exclusive || topicProducers.some((producer) => producer.exclusive))
    ) {
      throw new ConnectError(
        `Not able to create the Producer: the topic ${topic.record.name} has an exclusive producer`,
        Code.PermissionDenied,
      );
    }
    const producer: ProducerEntry = { id: randomId(), name, exclusive };
    topic.producers.set(producer.id, producer);
    producers.set(producer.id, topic);
    metrics?.add("topic_active_producers", { topic: topic.record.name });
    return producer.id;
  }

  return {
    index,
    loadedTopics,
    metrics,
    staleLogs,
    staleProducers,
    openLog(name) {
      const topic = loadedTopics.get(name);
      if (!topic && faults.has("log-query-opens-stale-log") && !staleLogs.has(name)) {
        staleLogs.set(name, metadata.topics.get(name)?.storedLength ?? 0);
      }
      return topic?.log ?? [];
    },
    load,
    unload(name, cause) {
      const topic = loadedTopics.get(name);
      loadedTopics.delete(name);
      for (const id of topic?.producers.keys() ?? []) {
        producers.delete(id);
        if (hasOldRouting && standalone && cause === "deleted") {
          staleProducers.set(id, name);
        }
      }
      for (const [id, consumerTopic] of consumers) {
        if (consumerTopic === topic) {
          consumers.delete(id);
        }
      }
      topic?.unload(cause);
      if (topic && topicsWithSecondLog.has(topic) && cause !== "killed") {
        // The broker hands over the end of the log that it has never written to.
        rewindLog(topic.record, 0, "early-producer-opens-second-log", observer);
      }
    },
    createProducer(request) {
      const { dispatch, subject } = request;
      const name = resolveTopicName(request.topic);
      if (autoCreateTopics && !loadedTopics.has(name) && canCreationRace(clusterContext, name)) {
        const create = () => assignNewTopic(addRecord(name, request), request);
        return createWithoutLock(clusterContext, name, create).then(() => Promise.reject(topicCreatedError()));
      }
      const topic = resolveTopic(name, request);
      const dispatchDiffers = typeof dispatch !== "string" && topic.record.reliable !== dispatch.reliable;
      if (dispatchDiffers && comparesDispatch && !(softDispatch && topic.record.reliable)) {
        const message = softDispatch
          ? `Producer requested reliable dispatch, but topic '${name}' is non-reliable. Recreate the topic with a reliable intent (e.g. --intent event_stream) or drop the reliable flag.`
          : "Producer requested dispatch strategy does not match topic strategy";
        throw errors.create(message, Code.FailedPrecondition);
      }
      metadata.schemaBindings.checkProducer(name, subject);
      return attachProducer(topic, request);
    },
    createWithoutOwner(request) {
      const name = resolveTopicName(request.topic);
      if (autoCreateTopics && !metadata.topics.has(name)) {
        addRecord(name, request);
      }
    },
    publish(message) {
      const { producerId, topicName } = message.msgId ?? panic("Message ID cannot be None");
      const producerTopic = producers.get(producerId)?.record.name ?? staleProducers.get(producerId);
      if (!producerTopic && !hasOldRouting && metadata.topics.has(topicName)) {
        throw notServedError(topicName);
      }
      if (!producerTopic) {
        throw new ConnectError(`The producer with id ${producerId} does not exist`, Code.NotFound);
      }
      if (checksProducerTopic && producerTopic !== topicName) {
        const reason = `The producer with id ${producerId} is not authorized for topic ${topicName}`;
        throw new ConnectError(reason, Code.PermissionDenied);
      }
      if (maxMessageSize > 0 && message.payload.length > maxMessageSize) {
        throw new ConnectError(
          `Message size ${message.payload.length} exceeds maximum allowed ${maxMessageSize} for topic ${topicName}`,
          Code.InvalidArgument,
        );
      }
      const topic = loadedTopics.get(topicName);
      if (!topic) {
        throw publishError(
          `Topic ${topicName} not found in ${hasFeature(version, "topicWorkers") ? "worker" : "registry"}`,
        );
      }
      if (topic.draining) {
        throw hasOldRouting
          ? publishError(`Topic ${topicName} is draining or closed; retry lookup/moved`)
          : notServedError(topicName);
      }
      topic.validate(message);
      if (!topic.producers.has(producerId)) {
        throw publishError(`the producer with id ${producerId} is not attached to topic name: ${topicName}`);
      }
      return topic.publish(message, index);
    },
    hasProducer: (id) => producers.has(id),
    async join(requestedName, join) {
      const name = resolveTopicName(requestedName);
      const topic = resolveTopic(name, undefined);
      const id = await join(topic);
      if (loadedTopics.get(name) === topic) {
        consumers.set(id, topic);
      }
      return id;
    },
    findConsumer: (id) => consumers.get(id)?.findConsumer(id),
    closeConsumer: (id) => consumers.get(id)?.closeConsumer(id),
    lockOf: (id) => consumers.get(id)?.lock,
  };
}

function publishError(reason: string): ConnectError {
  return new ConnectError(`Unable to publish the message: ${reason}`, Code.PermissionDenied);
}
