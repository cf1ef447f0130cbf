import { RecentSet } from "../lib/recent-set.ts";
import { epochOf } from "../protocol/subscription-epochs.ts";
import type { Delivery } from "./delivery.ts";
import { createSequenceSet } from "./sequence-set.ts";

/** 16 million messages of one producer, or 16,384 producers of a thousand: 2 MiB, and as much again for their names. */
const sentIds = createSequenceSet(16_384);
/** At most twice as many are kept: about 10 MiB of UUIDs. */
const givenIds = new RecentSet<string>(50_000);

/** The messages that the subscriptions of one name have handled in this process, by the IDs from their producers. */
export class HandledIds {
  readonly #topic: string;
  readonly #subscription: string;
  readonly #cluster: string;
  #epoch: number | undefined;

  /** `cluster` tells brokers apart: unlike the IDs of `deduplicate`, those of applications are not unique across them. */
  constructor(topic: string, subscription: string, cluster: string) {
    this.#topic = topic;
    this.#subscription = subscription;
    this.#cluster = cluster;
  }

  /** The same for a message and its duplicates; `undefined` if it has no ID from its producer. */
  keyOf({ givenId, sentId }: Delivery): string | undefined {
    if (givenId !== undefined) {
      return `${this.#scope()} ${this.#cluster} ${givenId}`;
    }
    return sentId && `${this.#scope()} ${sentId}`;
  }

  has(delivery: Delivery, key: string): boolean {
    return delivery.givenId === undefined ? sentIds.has(...sessionAndSequence(key)) : givenIds.has(key);
  }

  add(delivery: Delivery, key: string): void {
    if (delivery.givenId === undefined) {
      sentIds.add(...sessionAndSequence(key));
    } else {
      givenIds.add(key);
    }
  }

  #scope(): number {
    this.#epoch ??= epochOf(this.#topic, this.#subscription);
    return this.#epoch;
  }
}

function sessionAndSequence(key: string): [session: string, sequence: number] {
  const [session = "", sequence] = key.split("-");
  return [session, Number(sequence)];
}
