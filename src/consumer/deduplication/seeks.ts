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

/** The time within which all consumers of a process notice the same seek. */
const noticedWithinMs = 5_000;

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

  /** @param openedAt When the consumer that has noticed the seek was opened. */
  record(partition: number | undefined, openedAt: number): void {
    this.#latest ??= new Map();
    const latest = this.#latest.get(partition);
    const isRecorded = latest && openedAt < latest.at && now() - latest.at < noticedWithinMs;
    if (!isRecorded) {
      this.#latest.set(partition, { count: (latest?.count ?? 0) + 1, at: now(), publishTime: this.#publishTime });
    }
  }

  /** Returns 0 unless a seek may have brought back the message. */
  roundOf({ source, message, deliveredAt }: Delivery): number {
    const seek = this.#latest?.get(source.partition);
    return seek && deliveredAt >= seek.at && message.publishTime <= seek.publishTime ? seek.count : 0;
  }
}
