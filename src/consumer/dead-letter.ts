import { jsonable } from "../lib/bigint-json.ts";
import { errorText } from "../lib/user-callbacks.ts";
import { deadLetterAttribute as names, originalAttributes } from "../wire/attributes.ts";
import { attributesOn } from "../wire/control-attributes.ts";
import type { DeliveredMessage } from "../wire/delivered-message.ts";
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
  /** The attributes for a replay: those of the message, without its deadline. */
  readonly attributes: Readonly<Record<string, string>>;
  /** The schema that the message was written with, for `danube.schemas.get`. Absent in dead letters that brokers write. */
  readonly schema?: { readonly schemaId: bigint; readonly version: number } | undefined;
}

/** Enough to find the error by, in a message that may be as large as brokers allow. */
const maxReasonLength = 1_000;

/** The attributes of the dead letter of a message. */
export function deadLetterAttributes(delivery: Delivery, subscription: string, error: unknown): Record<string, string> {
  const { message, attempts } = delivery;
  const { topicName = "", producerId = 0n } = message.msgId ?? {};
  return {
    ...attributesOn("deadLetter", message.attributes),
    ...(message.schemaId !== undefined && { [names.schema]: `${message.schemaId}:${message.schemaVersion ?? 0}` }),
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
export function readDeadLetter({ attributes, schemaId, schemaVersion = 0 }: DeliveredMessage): DeadLetter | undefined {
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
    attributes: attributesOn("replay", originalAttributes(attributes)),
    ...(schemaId !== undefined && { schema: jsonable({ schemaId, version: schemaVersion }) }),
  };
}

function numberIn(digits: string | undefined): number | undefined {
  return digits !== undefined && /^\d{1,15}$/.test(digits) ? Number(digits) : undefined;
}
