import type { Delivery } from "../delivery.ts";
import type { InFlightMessage } from "./in-flight-message.ts";
import type { Reader } from "./reader.ts";
import type { ReceiveQueue } from "./receive-queue.ts";

interface WorkloadSource {
  readonly queue: ReceiveQueue;
  reader(): Reader | undefined;
  isStopped(): boolean;
  inFlight(): Iterable<Pick<InFlightMessage<unknown>, "finishedAt">>;
}

/** Tells the partitions of a subscription how busy its reader is, so that they can hand messages to other replicas. */
export class Workload {
  readonly #source: WorkloadSource;

  constructor(source: WorkloadSource) {
    this.#source = source;
  }

  /**
   * Whether a message has never been started, because the reader is busy. Without a reader, the application may be about
   * to start one. A message that waits only for its key stays too, because its replica has free slots.
   */
  isWaiting(delivery: Delivery): boolean {
    const info = this.#source.reader()?.info;
    if (!info || delivery.attempts > 0 || delivery.isHandled) {
      return false;
    }
    return info.isWaiting?.(delivery)
      ? !(delivery.message.routingKey && this.hasSlotForKey())
      : this.#source.queue.has(delivery);
  }

  /** Returns the waiting messages of all partitions. */
  waiting(): Delivery[] {
    const taken = this.#source.reader()?.info.waiting?.() ?? [];
    return [...taken, ...this.#source.queue.toArray()].filter((delivery) => this.isWaiting(delivery));
  }

  /** Frees the places that `run` keeps for lost messages, because these will not return soon. */
  dropLost(): void {
    this.#source.reader()?.info.dropLost?.();
  }

  hasReader(): boolean {
    return this.#source.reader() !== undefined;
  }

  /** Whether the reader will start no more messages. */
  isEnding(): boolean {
    return this.#source.isStopped() || this.#source.reader()?.reason !== undefined;
  }

  /** The number of messages that the reader works on at a time. */
  capacity(): number {
    return this.#source.reader()?.info.capacity ?? 1;
  }

  /** Whether a message with a new key could start, although messages without a key have to wait. */
  hasSlotForKey(): boolean {
    const info = this.#source.reader()?.info;
    return info?.order === "key" && info.hasIdleSlot?.() === true;
  }

  isIdle(): boolean {
    return (this.#source.reader()?.info.slots?.().occupied ?? this.#running().length) === 0;
  }

  /** Returns a function that tells whether one of the handlers that are running now has finished. */
  watchProgress(): () => boolean {
    const slots = this.#source.reader()?.info.slots;
    if (slots) {
      const { occupied, freed } = slots();
      return () => occupied === 0 || slots().freed > freed;
    }
    const running = this.#running();
    return () => running.length === 0 || running.some(({ finishedAt }) => finishedAt !== undefined);
  }

  #running(): Pick<InFlightMessage<unknown>, "finishedAt">[] {
    return [...this.#source.inFlight()].filter(({ finishedAt }) => finishedAt === undefined);
  }
}
