import { Code, ConnectError } from "@connectrpc/connect";
import type { StreamMessage } from "../../gen/danube/danube_api_pb.ts";
import type { ConsumerEntry } from "./consumers/subscription.ts";
import { randomId } from "./lib/random-id.ts";
import type { ClusterContext } from "./state/cluster-context.ts";
import type { TopicRecord } from "./state/metadata.ts";
import type { RequestedProducer } from "./topics/producer-request.ts";
import { rewindLog } from "./topics/rewind-log.ts";
import { loadTopic, type ProducerEntry, type Topic, type UnloadCause } from "./topics/topic.ts";
import { notServedError, resolveTopicName } from "./topics/topic-name.ts";
import { addTopic } from "./topics/topic-record.ts";
import { reopenLog } from "./topics/unreadable-messages.ts";

/**
 * A broker and its loaded topics. Its responses match those of a real broker, including the exact text of the error
 * messages that clients inspect.
 */
export interface Broker {
  readonly index: number;
  readonly loadedTopics: Map<string, Topic>;
  /** The length of each log that a query has opened, by topic. Used only by the bug `log-query-opens-stale-log`. */
  readonly staleLogs: Map<string, number>;
  /** Returns the log that an admin query reads, which is empty unless this broker serves the topic. */
  openLog(topic: string): Topic["log"];
  /** Returns a loaded topic, or throws the error of a consumer's call. */
  requireLoaded(topic: string): Topic;
  /** Loads a topic that is assigned to this broker. */
  load(record: TopicRecord): Topic;
  unload(topic: string, cause?: UnloadCause): void;
  createProducer(request: RequestedProducer): bigint;
  /** Stores a topic's metadata without assigning the topic to a broker, unless the topic exists. */
  createWithoutOwner(request: RequestedProducer): void;
  publish(message: StreamMessage): void;
  hasProducer(id: bigint): boolean;
  /** Adds a consumer to a loaded topic and returns its ID. Consumers never create topics. */
  join(topic: string, join: (topic: Topic) => bigint): bigint;
  findConsumer(id: bigint): ConsumerEntry | undefined;
  /** Does nothing for an unknown ID. */
  closeConsumer(id: bigint): void;
}

export function createBroker(index: number, clusterContext: ClusterContext): Broker {
  const { metadata, options, standalone, observer } = clusterContext;
  const { faults } = clusterContext.dispatch;
  const { enforceExclusive = false, autoCreateTopics = true, maxProducersPerTopic = 0, maxMessageSize = 0 } = options;
  const loadedTopics = new Map<string, Topic>();
  // The topic of each producer and consumer ID. As in real brokers, IDs are looked up across all loaded topics.
  const producers = new Map<bigint, Topic>();
  const consumers = new Map<bigint, Topic>();
  const staleLogs = new Map<string, number>();
  const topicsWithSecondLog = new WeakSet<Topic>();

  function load(record: TopicRecord): Topic {
    const staleLength = staleLogs.get(record.name);
    if (staleLength !== undefined) {
      staleLogs.delete(record.name);
      rewindLog(record, staleLength, "log-query-opens-stale-log", observer);
    }
    if (record.log) {
      reopenLog(record.log, record.log.killedOn === index, record.storedLength ?? 0, faults);
    }
    const topic = loadedTopics.get(record.name) ?? loadTopic(record, clusterContext, (id) => consumers.delete(id));
    loadedTopics.set(record.name, topic);
    return topic;
  }

  /** Returns the topic if this broker serves it, or owns it and has yet to load it. */
  function findLocalTopic(name: string): Topic | undefined {
    const topic = loadedTopics.get(name);
    const record = metadata.topics.get(name);
    return topic ?? (record && !standalone && metadata.findBroker(name) === index ? loadEagerly(record) : undefined);
  }

  /** Loads a topic for a client's call, which races with the load that the assignment has started. */
  function loadEagerly(record: TopicRecord): Topic {
    const topic = load(record);
    const isNew = record.storedLength === undefined;
    if (faults.has("early-producer-opens-second-log") && isNew) {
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
      throw new ConnectError(
        "The topic exists but is served by another broker, redo the Lookup request",
        Code.Unavailable,
      );
    }
    if (!request || !autoCreateTopics) {
      throw new ConnectError(`Unable to find the topic: ${name}`, Code.NotFound);
    }
    const record = addRecord(request);
    clusterContext.assignTopic(record);
    metadata.schemaBindings.bindNewTopic(name, request.subject);
    if (!standalone) {
      const message = "The topic metadata was created, need to redo the lookup to find the correct broker";
      throw new ConnectError(message, Code.Unavailable);
    }
    return load(record);
  }

  function addRecord({ topic, reliable }: RequestedProducer): TopicRecord {
    if (reliable === undefined) {
      throw new ConnectError("Dispatch strategy is missing", Code.InvalidArgument);
    }
    return addTopic(metadata, topic, reliable);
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
    return producer.id;
  }

  return {
    index,
    loadedTopics,
    staleLogs,
    openLog(name) {
      const topic = loadedTopics.get(name);
      if (!topic && faults.has("log-query-opens-stale-log") && !staleLogs.has(name)) {
        staleLogs.set(name, metadata.topics.get(name)?.storedLength ?? 0);
      }
      return topic?.log ?? [];
    },
    requireLoaded(name) {
      const topic = loadedTopics.get(name);
      if (!topic) {
        throw metadata.topics.has(name)
          ? notServedError(name)
          : new ConnectError(`topic ${name} does not exist`, Code.NotFound);
      }
      return topic;
    },
    load,
    unload(name, cause) {
      const topic = loadedTopics.get(name);
      loadedTopics.delete(name);
      for (const id of topic?.producers.keys() ?? []) {
        producers.delete(id);
      }
      for (const [id, consumerTopic] of consumers) {
        if (consumerTopic === topic) {
          consumers.delete(id);
        }
      }
      topic?.unload(cause);
      if (topic?.record.log) {
        topic.record.log.killedOn = cause === "killed" ? index : undefined;
      }
      if (topic && topicsWithSecondLog.has(topic) && cause !== "killed") {
        // The broker hands over the end of the log that it has never written to.
        rewindLog(topic.record, 0, "early-producer-opens-second-log", observer);
      }
    },
    createProducer(request) {
      const { topic: name, reliable, subject } = request;
      const topic = resolveTopic(name, request);
      if (reliable && !topic.record.reliable) {
        throw new ConnectError(
          `Producer requested reliable dispatch, but topic '${name}' is non-reliable. Recreate the topic with a reliable intent (e.g. --intent event_stream) or drop the reliable flag.`,
          Code.FailedPrecondition,
        );
      }
      metadata.schemaBindings.checkProducer(name, subject);
      return attachProducer(topic, request);
    },
    createWithoutOwner(request) {
      if (autoCreateTopics && !metadata.topics.has(request.topic)) {
        addRecord(request);
      }
    },
    publish(message) {
      if (!message.msgId) {
        // A real broker's handler crashes, which resets the stream.
        throw new ConnectError("", Code.Canceled);
      }
      const { producerId, topicName } = message.msgId;
      const topic = producers.get(producerId);
      if (!topic) {
        throw metadata.topics.has(topicName)
          ? notServedError(topicName)
          : new ConnectError(`The producer with id ${producerId} does not exist`, Code.NotFound);
      }
      if (topic.record.name !== topicName) {
        const reason = `The producer with id ${producerId} is not authorized for topic ${topicName}`;
        throw new ConnectError(reason, Code.PermissionDenied);
      }
      if (maxMessageSize > 0 && message.payload.length > maxMessageSize) {
        throw new ConnectError(
          `Message size ${message.payload.length} exceeds maximum allowed ${maxMessageSize} for topic ${topicName}`,
          Code.InvalidArgument,
        );
      }
      if (topic.draining) {
        throw notServedError(topicName);
      }
      topic.validate(message);
      topic.publish(message, index);
    },
    hasProducer: (id) => producers.has(id),
    join(name, join) {
      const topic = resolveTopic(resolveTopicName(name), undefined);
      const id = join(topic);
      consumers.set(id, topic);
      return id;
    },
    findConsumer: (id) => consumers.get(id)?.findConsumer(id),
    closeConsumer: (id) => consumers.get(id)?.closeConsumer(id),
  };
}
