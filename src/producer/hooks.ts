import type { ResolvedProducerOptions } from "./options.ts";

/** Describes one attempt to send a message to a broker. */
export interface SentMessage {
  /** Topic name, without the partition suffix. */
  topic: string;
  /** Partition index, or `undefined` if the topic is not partitioned. */
  partition: number | undefined;
  /** URL of the broker. */
  url: string;
  /** Payload size in bytes. */
  size: number;
  /** A copy of the attributes passed to `send`, including symbol keys and any attributes that the client added. */
  attributes: Readonly<Record<string, string>>;
}

/** Called for every attempt to send a message, including retries. */
export type SendAttemptHook = (message: SentMessage) => void;

/**
 * The consumer operations that `createProducer` depends on. Brokers retain messages only for existing subscriptions,
 * and only a consumer can create one.
 */
export interface SubscriptionHooks {
  /**
   * Rejects if the `subscriptions` option is not supported. Runs before the topic is created. Resolves to the
   * subscriptions that the check found to exist.
   */
  checkSupport(options: ResolvedProducerOptions, signal: AbortSignal): Promise<ReadonlySet<string>>;
  /** Creates the missing subscriptions listed in the `subscriptions` option. */
  createMissing(options: ResolvedProducerOptions, topic: ProducedTopic, timeoutMs: number): Promise<void>;
  /** A producer without the `subscriptions` option has created this reliable topic. */
  onTopicCreated(topic: string, partitions: number): void;
  /** A producer has accepted its first message. */
  onFirstSend(topic: string): void;
}

/** A topic after its producers were created. */
export interface ProducedTopic {
  /** 0 for a plain topic. */
  readonly partitions: number;
  /** Includes the topic or its partitions if this client has just created them. */
  readonly created: ReadonlySet<string>;
  /** The result of `checkSupport`: subscriptions that the topic has, if it is a plain one. */
  readonly confirmed: ReadonlySet<string>;
}
