import type { ResolvedProducerOptions } from "./options.ts";

/** A message that goes to a broker. */
export interface SentMessage {
  /** The topic, without the partition. */
  topic: string;
  /** The partition, of a partitioned topic. */
  partition: number | undefined;
  /** The URL of the broker. */
  url: string;
  /** The bytes of the payload. */
  size: number;
  /** A copy of what `send` was given, with its symbols. */
  attributes: Readonly<Record<string, string>>;
}

/** Called for every attempt to send a message, including retries. */
export type SendAttemptHook = (message: SentMessage) => void;

/**
 * What `createProducer` needs from the consuming side of its client. Brokers keep messages only for subscriptions that
 * exist, and only a consumer can create one.
 */
export interface SubscriptionHooks {
  /**
   * Rejects if the `subscriptions` option cannot work, before the topic is created. Resolves to the subscriptions that
   * it has found on the way.
   */
  checkSupport(options: ResolvedProducerOptions, signal: AbortSignal): Promise<ReadonlySet<string>>;
  /** Creates those of the `subscriptions` option that are missing. */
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
