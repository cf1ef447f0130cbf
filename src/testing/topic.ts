import type {
  StreamMessage,
  ConsumerRequest_SubscriptionType as SubscriptionType,
} from "../../gen/danube/danube_api_pb.ts";
import type { BugStall, Loss } from "./bug-reports.ts";
import type { Shared } from "./cluster-context.ts";
import { nonReliableSubscription } from "./consumers/non-reliable.ts";
import { reliableSubscription } from "./consumers/reliable.ts";
import { createSkipped } from "./consumers/skipped-messages.ts";
import type { Stored } from "./consumers/stored-message.ts";
import type { KnownConsumer, Subscription } from "./consumers/subscription.ts";
import { usualPolicy } from "./dead-letters.ts";
import type { Log, TopicRecord } from "./metadata.ts";
import { createTopicSchema, type StoredTopicSchema } from "./schema/topic-schema.ts";

/** A registered producer. It stays registered until the topic is unloaded. */
export interface KnownProducer {
  readonly id: bigint;
  readonly name: string;
  readonly exclusive: boolean;
}

/** The runtime state of a topic that a broker has loaded. */
export interface Topic {
  readonly record: TopicRecord;
  readonly producers: Map<bigint, KnownProducer>;
  readonly subscriptions: Map<string, Subscription>;
  readonly lock: SubscriptionsLock;
  readonly schema: StoredTopicSchema;
  /** Whether the topic is about to be unloaded and rejects messages. */
  draining: boolean;
  /**
   * Publishes a message, and resolves when every subscription has accepted it. A consumer that does not read its stream
   * can block the publish.
   */
  publish(message: StreamMessage, broker: number): Promise<unknown> | undefined;
  /** Creates a subscription. */
  subscribe(name: string, type: SubscriptionType): Subscription;
  /** Deletes a subscription. */
  unsubscribe(name: string): void;
  /** The messages of a reliable topic, by offset. */
  readonly log: readonly Stored[];
  /** Sets a subscription's cursor and removes its consumers. */
  seek(name: string, offset: bigint): void;
  /** Cancels a task in all subscriptions. Returns the number of in-flight messages that were evicted. */
  cancelTask(id: string): Promise<number>;
  /** Returns a subscription's unacknowledged messages, even if no consumer has joined it since the topic was loaded. */
  missing(subscription: string): Stored[] | undefined;
  findConsumer(id: bigint): KnownConsumer | undefined;
  stalls(): BugStall[];
  /** Closes the subscriptions and saves the log in the topic's record. A killed broker does not persist its cursors. */
  unload(how?: "killed"): void;
}

/** Maximum number of messages that `messages()` returns per topic. Up to twice as many messages are kept in memory. */
export const maxAccepted = 100_000;
const decoder = new TextDecoder();

export function loadTopic(record: TopicRecord, shared: Shared): Topic {
  const { metadata, dispatch } = shared;
  // If two brokers load the same topic (see ClusterMetadata.findBroker), the second broker starts with an empty log.
  const log: Log = record.log ?? { messages: [], cursors: new Map(), checkpoints: new Map() };
  record.log = undefined;
  const cursorsOf = () => (dispatch.faults.has("cursor-is-stored-late") ? record.storedCursors : log.cursors);
  const subscriptions = new Map<string, Subscription>();
  const lock = new SubscriptionsLock();
  const skipped = dispatch.hasTasks ? createSkipped() : undefined;

  function checkpointsOf(subscription: string): Map<bigint, string> {
    const known = log.checkpoints.get(subscription) ?? new Map();
    log.checkpoints.set(subscription, known);
    return known;
  }

  function missing(name: string): Stored[] | undefined {
    const cursor = cursorsOf().get(name);
    return (
      subscriptions.get(name)?.missing() ?? (cursor === undefined ? undefined : log.messages.slice(Number(cursor)))
    );
  }

  function reportLoss(cause: Loss["cause"], subscription: string, from: number, to: number): void {
    if (from < to) {
      shared.onLoss?.({ cause, topic: record.name, subscription, messages: () => log.messages.slice(from, to) });
    }
  }

  return {
    record,
    producers: new Map(),
    subscriptions,
    lock,
    schema: createTopicSchema(record.name, metadata.schemas),
    draining: false,
    publish(message, broker) {
      const stored: Stored = { offset: record.reliable ? BigInt(log.messages.length) : 0n, message };
      if (record.reliable) {
        log.messages.push(stored);
      }
      note(record, message, broker);
      const noticed = [...subscriptions.values()].map((subscription) => subscription.publish(stored));
      return noticed.length > 0 ? Promise.all([...noticed, lock.exclusiveReleased()]) : undefined;
    },
    subscribe(name, type) {
      const stored = cursorsOf().get(name);
      // A new subscription starts at the next message. An existing one resumes at its cursor.
      const start = stored ?? BigInt(log.messages.length);
      if (record.consumed.has(name)) {
        reportLoss("cursor-is-stored-late", name, Number(log.cursors.get(name) ?? 0), Number(start));
      }
      const known = record.policies.get(name) ?? usualPolicy(shared, record, name);
      if (record.reliable) {
        record.policies.set(name, known);
      }
      record.consumed.add(name);
      const subscription = record.reliable
        ? reliableSubscription({
            name,
            type,
            log: log.messages,
            start,
            isResumed: stored !== undefined,
            ...dispatch,
            redelivery: known.redelivery,
            checkpoints: checkpointsOf(name),
            skipped,
            storeCursor: (cursor) => record.storedCursors.set(name, cursor),
            onLoss: (bug, from, to) => reportLoss(bug, name, from, to),
          })
        : nonReliableSubscription(name, type, dispatch);
      subscriptions.set(name, subscription);
      return subscription;
    },
    unsubscribe(name) {
      const backlog = missing(name) ?? [];
      const stalledBy = subscriptions.get(name)?.stalledBy();
      shared.onLoss?.({
        cause: "deletion",
        stalledBy,
        topic: record.name,
        subscription: name,
        messages: () => backlog,
      });
      subscriptions.get(name)?.close();
      subscriptions.delete(name);
      log.cursors.delete(name);
      record.storedCursors.delete(name);
      log.checkpoints.delete(name);
      record.policies.delete(name);
      record.consumed.delete(name);
    },
    log: log.messages,
    seek(name, offset) {
      subscriptions.get(name)?.close();
      subscriptions.delete(name);
      log.cursors.set(name, offset);
      record.storedCursors.set(name, offset);
      log.checkpoints.delete(name);
      record.consumed.add(name);
    },
    async cancelTask(id) {
      skipped?.cancel(id);
      // Subscriptions are processed sequentially, so a subscription that is stalled until the next publish delays the
      // others.
      let count = 0;
      for (const subscription of [...subscriptions.values()]) {
        count += await subscription.skip();
      }
      return count;
    },
    missing,
    stalls() {
      const stalls: BugStall[] = [];
      for (const subscription of subscriptions.values()) {
        const bug = subscription.stalledBy();
        if (bug) {
          stalls.push({ bug, topic: record.name, subscription: subscription.name });
        }
        if (bug && subscription.isFull() && dispatch.faults.has("unread-stream-blocks-topic")) {
          stalls.push({ bug, topic: record.name, subscription: undefined });
        }
      }
      return stalls;
    },
    findConsumer(id) {
      for (const subscription of subscriptions.values()) {
        const consumer = subscription.consumers.find((candidate) => candidate.id === id);
        if (consumer) {
          return { consumer, subscription };
        }
      }
      return undefined;
    },
    unload(how) {
      for (const { name, cursor, close } of subscriptions.values()) {
        log.cursors.set(name, cursor());
        if (how !== "killed") {
          record.storedCursors.set(name, cursor());
          if (log.checkpoints.get(name)?.size) {
            record.storedCheckpoints.add(name);
          }
        }
        close();
      }
      if (how === "killed") {
        // Real brokers persist checkpoints only on a clean unload.
        log.checkpoints.clear();
      }
      if (how === "killed" && dispatch.faults.has("killed-broker-loses-log")) {
        for (const name of record.consumed) {
          reportLoss("killed-broker-loses-log", name, Number(log.cursors.get(name) ?? 0), log.messages.length);
        }
      } else {
        record.log ??= log;
      }
    },
  };
}

function note(record: TopicRecord, message: StreamMessage, broker: number): void {
  const { payload, attributes, routingKey, producerName, requestId, publishTime, schemaId, schemaVersion } = message;
  record.accepted.push({
    topic: record.name,
    payload,
    // Decoded lazily, because most messages are never inspected.
    get text() {
      return decoder.decode(payload);
    },
    attributes,
    key: routingKey,
    producer: producerName,
    requestId,
    publishTime,
    schemaId,
    schemaVersion,
    broker,
  });
  // Trim in bulk, because removing one element from the front of the array costs as much as removing half of its
  // elements.
  if (record.accepted.length >= 2 * maxAccepted) {
    record.accepted.splice(0, maxAccepted);
  }
}

/** Emulates the lock that real brokers keep on the subscriptions of a topic. */
class SubscriptionsLock {
  readonly #readers = new Set<Promise<unknown>>();
  readonly #writers = new Set<Promise<unknown>>();

  /** Delays Subscribe calls until `call` has settled. */
  holdShared<T>(call: Promise<T>): Promise<T> {
    return holding(this.#readers, call);
  }

  /**
   * Delays all calls that involve the topic's subscriptions until `call` has settled or its client has canceled it.
   */
  holdExclusive<T>(call: Promise<T>, canceled: Promise<unknown>): Promise<T> {
    void holding(this.#writers, Promise.race([Promise.allSettled([call]), canceled]));
    return call;
  }

  isHeldExclusively(): boolean {
    return this.#writers.size > 0;
  }

  /** Resolves when the current shared holders have released the lock. */
  sharedReleased(): Promise<unknown> {
    return Promise.allSettled(this.#readers);
  }

  /** Resolves when the lock has no exclusive holder. Returns `undefined` if it has none now, to save a microtask. */
  exclusiveReleased(): Promise<unknown> | undefined {
    return this.isHeldExclusively() ? Promise.all(this.#writers).then(() => this.exclusiveReleased()) : undefined;
  }
}

function holding<T>(holders: Set<Promise<unknown>>, call: Promise<T>): Promise<T> {
  const held = call.finally(() => holders.delete(held));
  holders.add(held);
  return held;
}
