// A seek in another process is invisible to this one, which would discard everything that it brings back. A seek requires
// the consumers to be closed, so each close records what the broker has confirmed. Those messages cannot return by
// themselves.

import type { Epoch } from "../../protocol/subscription-epochs.ts";
import { type AckProgress, type Delivery, offsetOf } from "../delivery.ts";

/** The progress at the latest close, by epoch, and then by cluster and partition. */
const closes = new WeakMap<Epoch, Map<string, AckProgress>>();

/** The acknowledgements that a cluster had confirmed when this process last closed a subscription. */
export class ConfirmedAcks {
  readonly #partitions: Map<string, AckProgress>;
  readonly #cluster: string;

  constructor(epoch: Epoch, cluster: string) {
    this.#partitions = closes.get(epoch) ?? new Map();
    this.#cluster = cluster;
    closes.set(epoch, this.#partitions);
  }

  record(progress: AckProgress): void {
    const key = this.#keyOf(progress.partition);
    // The latest consumer may have handled only old messages, such as a parked one.
    const previous = this.#partitions.get(key) ?? progress;
    const offset = Math.max(previous.offset, progress.offset);
    const publishTime = Math.max(previous.publishTime, progress.publishTime);
    this.#partitions.set(key, { ...progress, offset, publishTime });
  }

  forget(partition: number | undefined): void {
    this.#partitions.delete(this.#keyOf(partition));
  }

  includes({ message, source }: Delivery): boolean {
    const progress = this.#partitions.get(this.#keyOf(source.partition));
    const offset = offsetOf(message);
    // A failover can restart the offsets, but a message that was sent again then has a later publish time.
    if (!progress || offset > progress.offset || message.publishTime > progress.publishTime) {
      return false;
    }
    // Another owner knows only the cursor, and redelivers everything from the first unacknowledged message onwards.
    return source.brokerUrl() === progress.brokerUrl
      ? !progress.pendingOffsets.includes(offset)
      : !progress.hasReplicas && progress.pendingOffsets.every((pending) => offset < pending);
  }

  #keyOf(partition: number | undefined): string {
    return `${this.#cluster} ${partition}`;
  }
}
