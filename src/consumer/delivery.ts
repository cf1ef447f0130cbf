import type { LinkedItem } from "../lib/linked-list.ts";
import type { DeliveredMessage } from "../wire/delivered-message.ts";

/** A message from its arrival to its acknowledgement. Only its ledger changes the fields that are read-only here. */
export interface Delivery extends LinkedItem<Delivery> {
  /** The same for every copy that brokers deliver. */
  readonly id: string;
  /** The same for every copy that a producer with `deduplicate` sends. */
  readonly sentId: string | undefined;
  /** The `deduplicationId` of `send`. */
  readonly givenId: string | undefined;
  readonly message: DeliveredMessage;
  readonly source: DeliverySource;
  /** When the broker sent it last: its clock for the acknowledgement began then. */
  readonly sentAt: number;
  readonly isHandled: boolean;
  /** Another consumer has it now, or will get it. */
  readonly isLost: boolean;
  /** How often the dispatcher has given it to the program. */
  attempts: number;
  /** Its place in the receive queue. */
  place: number;
}

/** The ledger of a partition, as the program's side sees it. */
export interface DeliverySource {
  /** The topic, without the partition. */
  readonly topic: string;
  readonly partition: number | undefined;
  readonly subscription: string;
  /** Whether the broker waits for this consumer's acknowledgement; `undefined` between two streams. */
  holds(delivery: Delivery): boolean | undefined;
  /** The broker does not: the message is dropped, or its handler aborted. */
  abandon(delivery: Delivery): void;
  /** Whether the topic is reliable, as far as is known: the others have no offsets, and take no acknowledgements. */
  isReliable(): boolean;
  handled(delivery: Delivery): void;
  /** The program will not handle it. */
  forget(delivery: Delivery): void;
  /** Whether it holds more bytes than it should. */
  isBehind(): boolean;
  /** How many messages the broker sends before it waits for an acknowledgement, as far as is known. */
  window(): number;
}

/** The id that programs know a message by. */
export function publicId({ id, sentId, givenId }: Delivery): string {
  return givenId ?? sentId ?? id;
}

export function offsetOf({ msgId }: DeliveredMessage): number {
  return Number(msgId?.topicOffset ?? 0n);
}
