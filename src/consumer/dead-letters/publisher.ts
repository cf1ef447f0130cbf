import { brokerTopicName } from "../../cluster/topics/partition-layout.ts";
import { closedError, type DanubeError, isDanubeError } from "../../errors.ts";
import type { EventLog } from "../../events.ts";
import { now } from "../../lib/time.ts";
import type { Delivery, DeliverySource } from "../delivery.ts";
import type { FailurePolicies } from "../failure-policies.ts";
import type { Message } from "../message.ts";
import type { ResolvedSubscribeOptions } from "../options.ts";
import { deadLetterTopicOfIntent, deadLetterTopicOfPolicy } from "./letter-topic.ts";
import { createTopicPublisher, type PublishingClient, type TopicPublisher } from "./topic-publisher.ts";

/** Sends a subscription's failed messages to its `deadLetter` option, or else to the topic of its failure policy. */
export interface DeadLetterPublisher<T> {
  /** Whether the application has set `deadLetter`. */
  readonly isExplicit: boolean;
  /** Whether the partition's failed messages are known to have a destination. Performs no I/O. */
  hasDestination(source: DeliverySource): boolean;
  /** Like `hasDestination`, but first reads the failure policy if it matters. Never rejects. */
  findDestination(source: DeliverySource): Promise<boolean>;
  /** Whether the policy may name a destination after all: it could not be read, or its topic has rejected this client. */
  isInDoubt(source: DeliverySource): boolean;
  /** Lets the next dead letter try a topic that has rejected this client. */
  forgetRejections(): void;
  /** Dead-letters a message that has a destination. Throws or rejects on failure. */
  publish(message: Message<T>, delivery: Delivery, error: unknown, signal: AbortSignal): unknown;
  close(): Promise<unknown>;
}

/** How long the result of reading a policy serves further failed messages. */
const policyMaxAgeMs = 10_000;
/** How long a policy's topic counts as absent after it has rejected this client. */
const rejectionMs = 60_000;
/** The errors that no other dead letter would avoid, until an operator has changed something. */
const rejectionCodes: readonly DanubeError["code"][] = [
  "PERMISSION_DENIED",
  "DISPATCH_MISMATCH",
  "NAMESPACE_NOT_FOUND",
  "TOPIC_NOT_FOUND",
];

/** A class, because applications may have thousands of subscriptions whose messages never fail. */
export class DeadLetters<T> implements DeadLetterPublisher<T> {
  readonly #client: PublishingClient;
  readonly #events: EventLog;
  readonly #options: ResolvedSubscribeOptions;
  readonly #policies: FailurePolicies;
  /** By dead-letter topic. An intent gives each partition its own. */
  #publishers: Map<string, TopicPublisher> | undefined;
  #rejectedAt: Map<string, number> | undefined;
  #isClosed = false;

  constructor(
    client: PublishingClient,
    events: EventLog,
    options: ResolvedSubscribeOptions,
    policies: FailurePolicies,
  ) {
    this.#client = client;
    this.#events = events;
    this.#options = options;
    this.#policies = policies;
  }

  get isExplicit(): boolean {
    return this.#options.deadLetter !== undefined;
  }

  hasDestination(source: DeliverySource): boolean {
    return this.isExplicit || this.#topicOfPolicy(source) !== undefined;
  }

  async findDestination(source: DeliverySource): Promise<boolean> {
    if (this.#followsPolicy(source)) {
      await this.#policies.read(brokerTopicName(source.topic, source.partition), policyMaxAgeMs);
    }
    return this.hasDestination(source);
  }

  isInDoubt(source: DeliverySource): boolean {
    const name = brokerTopicName(source.topic, source.partition);
    return this.#followsPolicy(source) && (this.#policies.isUnknown(name) || this.#namedTopic(source) !== undefined);
  }

  forgetRejections(): void {
    this.#rejectedAt = undefined;
  }

  publish(message: Message<T>, delivery: Delivery, error: unknown, signal: AbortSignal): unknown {
    const { deadLetter } = this.#options;
    if (typeof deadLetter === "function") {
      return deadLetter(message, error);
    }
    if (this.#isClosed) {
      throw closedError(`the subscription ${this.#options.subscription}`);
    }
    const topic = deadLetter ?? this.#topicOfPolicy(delivery.source);
    if (topic === undefined) {
      throw new Error("the subscription no longer has a dead-letter topic");
    }
    this.#publishers ??= new Map();
    const publisher =
      this.#publishers.get(topic) ?? createTopicPublisher(this.#client, this.#events, this.#options, topic);
    this.#publishers.set(topic, publisher);
    return publisher.publish(delivery, error, signal).catch((reason) => {
      if (isDanubeError(reason) && rejectionCodes.includes(reason.code)) {
        this.#rejectedAt ??= new Map();
        this.#rejectedAt.set(topic, now());
      }
      throw reason;
    });
  }

  close(): Promise<unknown> {
    this.#isClosed = true;
    return Promise.all(Array.from(this.#publishers?.values() ?? [], (publisher) => publisher.close()));
  }

  /** A non-reliable topic has no policies. The dead letters of a deleted subscription could never be replayed. */
  #followsPolicy({ dispatch }: DeliverySource): boolean {
    return !this.isExplicit && dispatch !== "non-reliable" && !this.#options.temporary;
  }

  #topicOfPolicy(source: DeliverySource): string | undefined {
    const topic = this.#followsPolicy(source) ? this.#namedTopic(source) : undefined;
    const rejectedAt = topic === undefined ? undefined : this.#rejectedAt?.get(topic);
    return rejectedAt !== undefined && now() - rejectedAt < rejectionMs ? undefined : topic;
  }

  #namedTopic({ topic, partition }: DeliverySource): string | undefined {
    const name = brokerTopicName(topic, partition);
    const policy = this.#policies.latest(name);
    // An operator may have replaced the intent's policy.
    return policy ? deadLetterTopicOfPolicy(policy, topic) : deadLetterTopicOfIntent(this.#options.intent, name);
  }
}
