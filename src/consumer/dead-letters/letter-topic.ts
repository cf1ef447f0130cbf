import type { FailurePolicy } from "../../admin/admin.ts";
import { canonicalTopic, parseTopic, partitionIndexOf } from "../../cluster/names/topic-name.ts";
import type { Intent } from "../../cluster/topics/dispatch.ts";
import { optionError } from "../../lib/error-details.ts";
import type { ProducerSubscription } from "../../producer/options.ts";
import type { Codec } from "../../schema/encode.ts";

// Shared with `replayDeadLetters`, which the publish-only entry points export too. Import no consumer code here.

/** The name of the subscription that retains dead letters. It must exist before the first dead letter is published. */
export const deadLetterSubscription = "dead-letters";

/** What brokers append to the name of a topic or partition with an intent. */
const intentSuffix = "-dlq";

/** Brokers write dead letters without creating a subscription, so their topic may already have some. */
export function retainingSubscription(isUsedByBrokers: boolean): ProducerSubscription {
  return { name: deadLetterSubscription, from: isUsedByBrokers ? "beginning" : "next" };
}

export function hasIntentSuffix(topic: string): boolean {
  return topic.endsWith(intentSuffix);
}

/** Returns the topic or partition whose intent would give it the dead-letter topic `topic`. */
export function intentSourceOf(topic: string): string | undefined {
  return hasIntentSuffix(topic) ? canonicalTopic(topic.slice(0, -intentSuffix.length)) : undefined;
}

export function withIntentSuffix(name: string): string {
  return `${name}${intentSuffix}`;
}

/** Returns the dead-letter topic that an intent gives the subscriptions of the topic or partition `name`. */
export function deadLetterTopicOfIntent(intent: Intent | undefined, name: string): string | undefined {
  return intent === "event_stream" || intent === "task_queue" ? withIntentSuffix(name) : undefined;
}

/** Brokers store any name, including an invalid one, a partition, and `topic` itself. None of those counts. */
export function deadLetterTopicOfPolicy(
  { poisonPolicy, deadLetterTopic = "" }: FailurePolicy,
  topic: string,
): string | undefined {
  const name = poisonPolicy === "dead-letter" ? canonicalTopic(deadLetterTopic) : undefined;
  return name === undefined || name === topic || partitionIndexOf(name) !== undefined ? undefined : name;
}

/** Returns the canonical name of the dead-letter topic for the canonical `topic`. */
export function parseDeadLetterTopic(option: string, name: string, topic: string): string {
  const deadLetter = parseTopic(name, option);
  if (deadLetter === topic) {
    throw optionError(option, "must be different from the subscribed topic");
  }
  return deadLetter;
}

/** A pass-through codec that preserves a message's schema ID and version. */
export function createPassThroughCodec(schemaId: bigint | undefined, version = 0): Codec<Uint8Array> {
  const tagFields = schemaId !== undefined && { schemaTag: { schemaId, version } };
  return { subject: undefined, encode: (payload) => payload, ...tagFields };
}
