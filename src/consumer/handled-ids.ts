import { RecentSet } from "../lib/recent-set.ts";
import { epochOf } from "../protocol/subscription-epochs.ts";
import type { Delivery } from "./delivery.ts";
import { createSequenceSet } from "./sequence-set.ts";

/**
 * Handled IDs assigned by `deduplicate`. Holds 16 million messages from one producer, or 1,000 each from 16,384
 * producers. Uses 2 MiB, plus as much for the keys.
 */
const sentIds = createSequenceSet(16_384);
/** Handled `deduplicationId` values. Keeps between 50,000 and 100,000 recent ones, or up to about 10 MiB of UUIDs. */
const givenIds = new RecentSet<string>(50_000);

/** The deduplication IDs of messages that same-named subscriptions have handled in this process. */
export class HandledIds {
  readonly #topic: string;
  readonly #subscription: string;
  readonly #cluster: string;
  #epoch: number | undefined;

  /** `cluster` scopes application-defined IDs, which unlike those of `deduplicate` are not unique across clusters. */
  constructor(topic: string, subscription: string, cluster: string) {
    this.#topic = topic;
    this.#subscription = subscription;
    this.#cluster = cluster;
  }

  /** Returns the key shared by a message and its duplicates, or `undefined` if it has no deduplication ID. */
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
