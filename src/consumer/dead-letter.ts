import { errorText } from "../lib/user-callbacks.ts";
import { attribute } from "../wire/attributes.ts";
import { type Delivery, offsetOf } from "./delivery.ts";

/** Where a dead letter comes from, and why. */
export interface DeadLetter {
  /** The topic that it was sent to, without the partition. */
  readonly topic: string;
  /** The partition, of a partitioned topic. */
  readonly partition?: number | undefined;
  /** Its position there. */
  readonly offset?: number | undefined;
  /** The subscription that could not handle it. */
  readonly subscription: string;
  /** How often it was tried. */
  readonly attempts: number;
  /** What the last attempt failed with. */
  readonly reason?: string | undefined;
  /** The attributes that the message had, for a program that sends it again. */
  readonly attributes: Readonly<Record<string, string>>;
}

/** Brokers write the same attributes, where their own failure policy moves a message. */
const names = {
  topic: "x-original-topic",
  subscription: "x-original-subscription",
  offset: "x-original-topic-offset",
  producerId: "x-original-producer-id",
  attempts: "x-delivery-attempt",
  reason: "x-failure-reason",
} as const;

/** All that a message may have more as a dead letter. */
const added: readonly string[] = [...Object.values(names), "x-original-broker-addr", "x-poison-policy"];
/** Enough to find the error by, in a message that may be as large as brokers allow. */
const maxReasonLength = 1_000;

/** The attributes of the dead letter of a message. */
export function deadLetterAttributes(delivery: Delivery, subscription: string, error: unknown): Record<string, string> {
  const { message, attempts } = delivery;
  const { topicName = "", producerId = 0n } = message.msgId ?? {};
  // With its deadline it would be skipped.
  const { [attribute.deadline]: _, ...lasting } = message.attributes;
  return {
    ...lasting,
    [names.topic]: topicName,
    [names.subscription]: subscription,
    [names.offset]: String(offsetOf(message)),
    [names.producerId]: String(producerId),
    [names.attempts]: String(attempts),
    // Half of a surrogate pair is no text: where it was cut, or in the words of an error that was cut before.
    [names.reason]: errorText(error).slice(0, maxReasonLength).toWellFormed(),
  };
}

/** What the attributes say of a dead letter; `undefined` for other messages. */
export function readDeadLetter(attributes: Readonly<Record<string, string>>): DeadLetter | undefined {
  const { [names.topic]: name, [names.subscription]: subscription, [names.reason]: reason } = attributes;
  if (name === undefined || subscription === undefined) {
    return undefined;
  }
  const [, topic = name, partition] = /^(.+)-part-(\d+)$/.exec(name) ?? [];
  return {
    topic,
    partition: numberIn(partition),
    offset: numberIn(attributes[names.offset]),
    subscription,
    attempts: numberIn(attributes[names.attempts]) ?? 1,
    reason,
    attributes: Object.fromEntries(Object.entries(attributes).filter(([one]) => !added.includes(one))),
  };
}

function numberIn(digits: string | undefined): number | undefined {
  return digits !== undefined && /^\d{1,15}$/.test(digits) ? Number(digits) : undefined;
}
