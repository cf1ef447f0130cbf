import { Code, ConnectError } from "@connectrpc/connect";
import type { StreamMessage } from "../../gen/danube/danube_api_pb.ts";
import { ErrorType } from "../../gen/danube_0_4/danube_api_pb.ts";
import { has } from "../protocol/features.ts";
import type { Shared } from "./cluster-context.ts";
import type { KnownConsumer } from "./consumers/subscription.ts";
import type { TopicRecord } from "./metadata.ts";
import { newTopic } from "./new-topic.ts";
import { panic } from "./panic.ts";
import type { RequestedProducer } from "./producer-request.ts";
import { randomId } from "./random-id.ts";
import { type KnownProducer, loadTopic, type Topic } from "./topic.ts";

/**
 * A broker and its loaded topics. Its responses match those of a real broker, including the exact text of the error
 * messages that clients inspect.
 */
export interface Broker {
  readonly index: number;
  readonly loaded: Map<string, Topic>;
  /** Loads a topic that is assigned to this broker. */
  load(record: TopicRecord): Topic;
  unload(topic: string, how?: "killed"): void;
  createProducer(wanted: RequestedProducer): bigint;
  /** Stores a topic's metadata without assigning the topic to a broker, unless the topic exists. */
  createWithoutOwner(wanted: RequestedProducer): void;
  publish(message: StreamMessage): Promise<unknown> | undefined;
  knowsProducer(id: bigint): boolean;
  /** Adds a consumer to a loaded topic and returns its ID. Consumers never create topics. */
  join(topic: string, join: (topic: Topic) => Promise<bigint>): Promise<bigint>;
  findConsumer(id: bigint): KnownConsumer | undefined;
  /** Returns the lock of a consumer's topic. */
  lockOf(consumerId: bigint): Topic["lock"] | undefined;
}

export function createBroker(index: number, shared: Shared): Broker {
  const { metadata, options, standalone, version, failures, topicNames } = shared;
  const { enforceExclusive = false, autoCreateTopics = true, maxProducersPerTopic = 0, maxMessageSize = 0 } = options;
  const dispatchCompared = has(version, "dispatchCompared");
  const softDispatch = has(version, "softDispatch");
  const ofTopic = has(version, "producerOfTopic");
  // Versions whose CreateProducer request has `reliableOptions` use an older error message.
  const elsewhere = has(version, "reliableOptions")
    ? "The topic exist on the namespace but it is served by another broker, redo the Lookup request"
    : "The topic exists but is served by another broker, redo the Lookup request";
  const loaded = new Map<string, Topic>();
  // The topic of each producer and consumer ID. As in real brokers, IDs are looked up across all loaded topics.
  const producers = new Map<bigint, Topic>();
  const consumers = new Map<bigint, Topic>();

  function load(record: TopicRecord): Topic {
    const topic = loaded.get(record.name) ?? loadTopic(record, shared);
    loaded.set(record.name, topic);
    return topic;
  }

  /** Returns the topic if this broker serves it or considers itself the topic's owner. */
  function localTopic(name: string): Topic | undefined {
    const here = loaded.get(name);
    const record = metadata.topics.get(name);
    return here ?? (record && !standalone && metadata.findBroker(name) === index ? load(record) : undefined);
  }

  /** Returns a topic that this broker serves. A missing topic is created only if `wanted` holds a producer request. */
  function topicFor(name: string, wanted: RequestedProducer | undefined): Topic {
    const topic = localTopic(name);
    if (topic) {
      return topic;
    }
    if (metadata.topics.has(name)) {
      throw failures.of(elsewhere, Code.Unavailable, ErrorType.SERVICE_NOT_READY);
    }
    if (!wanted || !autoCreateTopics) {
      throw failures.topicNotFound(`Unable to find the topic: ${name}`);
    }
    const record = newTopic(shared, { ...wanted, topic: name });
    metadata.topics.set(name, record);
    if (standalone) {
      return load(record);
    }
    shared.serve(record);
    throw failures.of(
      "The topic metadata was created, need to redo the lookup to find the correct broker",
      Code.Unavailable,
      ErrorType.SERVICE_NOT_READY,
    );
  }

  /**
   * Checks that a producer's schema subject matches the topic's subject. If the topic has no subject yet, the
   * producer's subject is assigned to it.
   */
  function agreeOnSchema({ record: { name }, schema }: Topic, subject: string): void {
    if (schema.subject === subject) {
      return;
    }
    if (schema.subject !== undefined) {
      throw failures.of(
        `Topic '${name}' uses schema subject '${schema.subject}', cannot use '${subject}'. Only admin can change topic schema.`,
        Code.FailedPrecondition,
      );
    }
    try {
      schema.assign(subject);
    } catch (error) {
      throw failures.of(
        `Failed to assign schema '${subject}' to topic '${name}': ${(error as Error).message}. Ensure schema is registered first.`,
        Code.FailedPrecondition,
      );
    }
  }

  function attachProducer(topic: Topic, { name, exclusive }: RequestedProducer): bigint {
    const known = [...topic.producers.values()];
    const same = known.find((producer) => producer.name === name);
    if (same) {
      return same.id;
    }
    if (maxProducersPerTopic > 0 && known.length >= maxProducersPerTopic) {
      throw new ConnectError(
        `Producer limit reached for topic ${topic.record.name}. Current: ${known.length}, Limit: ${maxProducersPerTopic}`,
        Code.ResourceExhausted,
      );
    }
    if (enforceExclusive && known.length > 0 && (exclusive || known.some((producer) => producer.exclusive))) {
      throw new ConnectError(
        `Not able to create the Producer: the topic ${topic.record.name} has an exclusive producer`,
        Code.PermissionDenied,
      );
    }
    const producer: KnownProducer = { id: randomId(), name, exclusive };
    topic.producers.set(producer.id, producer);
    producers.set(producer.id, topic);
    return producer.id;
  }

  return {
    index,
    loaded,
    load,
    unload(name, how) {
      const topic = loaded.get(name);
      loaded.delete(name);
      for (const id of topic?.producers.keys() ?? []) {
        producers.delete(id);
      }
      for (const [id, at] of consumers) {
        if (at === topic) {
          consumers.delete(id);
        }
      }
      topic?.unload(how);
    },
    createProducer(wanted) {
      const { dispatch, subject } = wanted;
      const name = topicNames(wanted.topic);
      const isNew = !metadata.topics.has(name);
      const topic = topicFor(name, wanted);
      const differs = typeof dispatch !== "string" && topic.record.reliable !== dispatch.reliable;
      if (differs && dispatchCompared && !(softDispatch && topic.record.reliable)) {
        throw failures.of(
          "Producer requested dispatch strategy does not match topic strategy",
          Code.FailedPrecondition,
        );
      }
      // A standalone broker that creates the topic for this producer skips the schema assignment.
      if (subject !== undefined && !isNew) {
        agreeOnSchema(topic, subject);
      }
      return attachProducer(topic, wanted);
    },
    createWithoutOwner(wanted) {
      const name = topicNames(wanted.topic);
      if (autoCreateTopics && !metadata.topics.has(name)) {
        metadata.topics.set(name, newTopic(shared, { ...wanted, topic: name }));
      }
    },
    publish(message) {
      const { producerId, topicName } = message.msgId ?? panic("Message ID cannot be None");
      const producerOf = producers.get(producerId);
      if (!producerOf) {
        throw new ConnectError(`The producer with id ${producerId} does not exist`, Code.NotFound);
      }
      if (ofTopic && producerOf.record.name !== topicName) {
        const why = `The producer with id ${producerId} is not authorized for topic ${topicName}`;
        throw new ConnectError(why, Code.PermissionDenied);
      }
      if (maxMessageSize > 0 && message.payload.length > maxMessageSize) {
        throw new ConnectError(
          `Message size ${message.payload.length} exceeds maximum allowed ${maxMessageSize} for topic ${topicName}`,
          Code.InvalidArgument,
        );
      }
      const topic = loaded.get(topicName);
      if (!topic) {
        throw unpublishable(`Topic ${topicName} not found in ${has(version, "topicWorkers") ? "worker" : "registry"}`);
      }
      if (topic.draining) {
        throw unpublishable(`Topic ${topicName} is draining or closed; retry lookup/moved`);
      }
      const why = topic.schema.refuses(message);
      if (why !== undefined) {
        throw unpublishable(why);
      }
      if (!topic.producers.has(producerId)) {
        throw unpublishable(`the producer with id ${producerId} is not attached to topic name: ${topicName}`);
      }
      return topic.publish(message, index);
    },
    knowsProducer: (id) => producers.has(id),
    async join(given, join) {
      const name = topicNames(given);
      const topic = topicFor(name, undefined);
      const id = await join(topic);
      if (loaded.get(name) === topic) {
        consumers.set(id, topic);
      }
      return id;
    },
    findConsumer: (id) => consumers.get(id)?.findConsumer(id),
    lockOf: (id) => consumers.get(id)?.lock,
  };
}

function unpublishable(why: string): ConnectError {
  return new ConnectError(`Unable to publish the message: ${why}`, Code.PermissionDenied);
}
