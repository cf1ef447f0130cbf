import type { Epoch } from "../../cluster/topics/subscription-epochs.ts";
import { now } from "../../lib/time.ts";
import type { Delivery } from "../delivery.ts";

interface Seek {
  /** The number of seeks of the partition so far. */
  readonly count: number;
  readonly at: number;
  /** No message that arrived before the seek was published later, whatever its producer's clock. */
  readonly publishTime: number;
}

const seeksByEpoch = new WeakMap<Epoch, Seeks>();

export function seeksOf(epoch: Epoch): Seeks {
  const seeks = seeksByEpoch.get(epoch) ?? new Seeks();
  seeksByEpoch.set(epoch, seeks);
  return seeks;
}

/**
 * The seeks that the running consumers of a subscription have noticed. Each one starts a round, in which the messages that
 * it may have brought back are deduplicated only among themselves. A resend is newer, so it is still discarded.
 */
export class Seeks {
  #latest: Map<number | undefined, Seek> | undefined;
  #publishTime = 0;

  /** Call this for each message with a deduplication ID. */
  observe({ message }: Delivery): void {
    this.#publishTime = Math.max(this.#publishTime, message.publishTime);
  }

  record(partition: number | undefined): void {
    this.#latest ??= new Map();
    const count = (this.#latest.get(partition)?.count ?? 0) + 1;
    this.#latest.set(partition, { count, at: now(), publishTime: this.#publishTime });
  }

  /** Returns 0 unless a seek may have brought back the message. */
  roundOf({ source, message, deliveredAt }: Delivery): number {
    const seek = this.#latest?.get(source.partition);
    return seek && deliveredAt >= seek.at && message.publishTime <= seek.publishTime ? seek.count : 0;
  }
}
