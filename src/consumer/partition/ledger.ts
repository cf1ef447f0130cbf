import { RecentSet } from "../../lib/recent-set.ts";
import { now } from "../../lib/time.ts";
import { readDeduplicationId, readGivenId } from "../../producer/deduplication-id.ts";
import { type DeliveredMessage, idOf } from "../../wire/delivered-message.ts";
import { type Delivery, type DeliverySource, offsetOf } from "../delivery.ts";

/** The outputs of a ledger, and its questions. */
export interface LedgerListener {
  /** The program is to get this message. */
  onDelivery(delivery: Delivery): void;
  /** The message was handled, or forgotten. */
  onSettled?(delivery: Delivery): void;
  /** Whether the acknowledgement has to wait. The ledger asks again after each change. */
  holdsAck?(delivery: Delivery): boolean;
  /** Tells the broker that the message was handled. Returns whether that is in time, and so will count. */
  acknowledge?(delivery: Delivery): boolean;
  /** Whether its time at the broker still runs; `undefined` between two streams. */
  isLeased?(delivery: Delivery): boolean | undefined;
  onAbandoned?(delivery: Delivery): void;
  /** The broker may send so many bytes more. */
  onRoom?(bytes: number): void;
}

/** A class: V8 takes literals that outlive a collection for long-lived, and makes all later ones so. */
class Entry implements Delivery {
  readonly id: string;
  readonly sentId: string | undefined;
  readonly givenId: string | undefined;
  readonly message: DeliveredMessage;
  readonly source: DeliverySource;
  sentAt: number = Number.NaN;
  isHandled = false;
  isLost = false;
  /** It came on the stream that is open. For other messages the broker has no clock, and takes no acknowledgement. */
  isCurrent = true;
  /** It came once, newer than all before, into the room that an acknowledgement had just made. */
  isRefill = false;
  bytes = 0;
  attempts = 0;
  place = 0;
  older: Delivery | undefined;
  newer: Delivery | undefined;

  constructor(id: string, message: DeliveredMessage, source: DeliverySource) {
    this.id = id;
    this.sentId = readDeduplicationId(message.attributes, message.publishTime);
    this.givenId = readGivenId(message.attributes, source.topic, message.publishTime);
    this.message = message;
    this.source = source;
  }
}

/** Messages that a broker sends before it waits for an acknowledgement, unless it is configured otherwise. */
const usualWindow = 10;
/** Up to here a stream is read as fast as it comes: a consumer that does not read holds up its broker's other clients. */
const maxHeldBytes = 64 * 1024 * 1024;
/** Brokers deliver a message sooner than this when it is published, or when the window has room. */
const promptMs = 1_000;

/**
 * The messages of one partition, each from its arrival to its acknowledgement. It makes no calls.
 *
 * A broker sends open messages again on every new stream, and when their time is over. The ledger drops the copy of a message that it has, and
 * acknowledges that of one that was handled. An acknowledgement that is due between two streams waits for the copy.
 */
export class Ledger implements DeliverySource {
  readonly topic: string;
  readonly partition: number | undefined;
  readonly subscription: string;
  readonly #listener: LedgerListener;
  /** The messages that the broker waits for, in the order of arrival. */
  #open = new Map<string, Entry>();
  #added = 0;
  /** The open ones that were handled. */
  readonly #held: Entry[] = [];
  readonly #acknowledged = new RecentSet<string>(1_000);
  /** Acknowledged too late. Their copies may come after many other messages, so there is room for the largest window. */
  readonly #uncertain = new RecentSet<string>(10_000);
  #acknowledgedAt = Number.NEGATIVE_INFINITY;
  #receivedAt = Number.NEGATIVE_INFINITY;
  #window = usualWindow;
  // Only reliable topics have offsets, which begin with 0: one message of that offset tells nothing, and two on one stream do.
  #highest = 0;
  #first: string | undefined;
  #isReliable = true;
  #heldBytes = 0;
  #owedBytes = 0;

  constructor(names: Pick<DeliverySource, "topic" | "partition" | "subscription">, listener: LedgerListener) {
    this.topic = names.topic;
    this.partition = names.partition;
    this.subscription = names.subscription;
    this.#listener = listener;
  }

  receive(message: DeliveredMessage, bytes: number): void {
    const id = idOf(message);
    const offset = offsetOf(message);
    const known = this.#open.get(id);
    const entry = known ?? this.#add(id, message, offset <= this.#highest);
    entry.sentAt = now();
    entry.isCurrent = true;
    entry.isLost = false;
    entry.isRefill = offset > this.#highest && entry.sentAt - this.#acknowledgedAt < promptMs;
    this.#highest = Math.max(this.#highest, offset);
    this.#first ??= id;
    this.#isReliable = this.#highest > 0 || (this.#isReliable && this.#first === id);
    this.#owedBytes += bytes;
    const isNew = !known && !entry.isHandled;
    if (isNew) {
      this.#receivedAt = entry.sentAt;
      entry.bytes = bytes;
      this.#heldBytes += bytes;
    }
    this.release();
    if (isNew) {
      this.#listener.onDelivery(entry);
    }
  }

  /** `keepsOpen`: the broker still waits for the messages of the stream before, and does not send them again. */
  nextStream(keepsOpen: boolean): void {
    this.#first = undefined;
    this.#owedBytes = 0;
    for (const entry of this.#open.values()) {
      entry.isCurrent = keepsOpen;
    }
  }

  /** Another consumer has these messages now, or will get them. */
  lose(deliveries: Iterable<Delivery> = this.#open.values()): void {
    for (const delivery of deliveries) {
      (delivery as Entry).isLost = true;
    }
  }

  holds(entry: Entry): boolean | undefined {
    return !entry.isLost && (!this.#listener.isLeased || this.#listener.isLeased(entry)) && entry.isCurrent;
  }

  abandon(entry: Entry): void {
    if (!entry.isHandled) {
      this.#listener.onAbandoned?.(entry);
    }
  }

  handled(entry: Entry): void {
    if (!entry.isHandled && this.#open.get(entry.id) === entry) {
      this.#held.push(entry);
    }
    entry.isHandled = true;
    this.#settled(entry);
  }

  forget(entry: Entry): void {
    if (!entry.isHandled && this.#open.get(entry.id) === entry) {
      this.#open.delete(entry.id);
    }
    this.#settled(entry);
  }

  /** Sends the acknowledgements, and grants the room, that need not wait any longer. */
  release(): void {
    // The latest first, since the others have waited for it.
    for (let i = this.#held.length - 1; i >= 0; i--) {
      const entry = this.#held[i] as Entry;
      if (!this.#isReliable || !this.#listener.holdsAck?.(entry)) {
        this.#held.copyWithin(i, i + 1).pop();
        this.#open.delete(entry.id);
        this.#acknowledgedAt = now();
        const counts = !this.#isReliable || (entry.isCurrent && this.#listener.acknowledge?.(entry));
        (counts ? this.#acknowledged : this.#uncertain).add(entry.id);
      }
    }
    // Of a non-reliable topic the dispatcher drops the oldest messages instead.
    if (this.#owedBytes > 0 && !(this.isBehind() && this.#isReliable)) {
      const bytes = this.#owedBytes;
      this.#owedBytes = 0;
      this.#listener.onRoom?.(bytes);
    }
  }

  isReliable(): boolean {
    return this.#isReliable;
  }

  /** Whether the topic is reliable for certain. */
  hasOffsets(): boolean {
    return this.#highest > 0;
  }

  /** Whether no consumer can have had the message before. Brokers do not tell, but the time of its arrival may. */
  isFirstDelivery(delivery: Delivery): boolean {
    const { isRefill, sentAt, message } = delivery as Entry;
    return isRefill || Math.abs(Date.now() - (now() - sentAt) - message.publishTime) < promptMs;
  }

  /** For how long no new message was received, and none acknowledged. */
  quietMs(): number {
    return now() - Math.max(this.#receivedAt, this.#acknowledgedAt);
  }

  isBehind(): boolean {
    return this.#heldBytes >= maxHeldBytes;
  }

  window(): number {
    return this.#window;
  }

  get open(): ReadonlyMap<string, Delivery> {
    return this.#open;
  }

  /** The open messages that came on the stream that is open. */
  current(): Delivery[] {
    return [...this.#open.values()].filter(({ isCurrent }) => isCurrent);
  }

  unhandled(): number {
    return this.#open.size - this.#held.length;
  }

  #add(id: string, message: DeliveredMessage, mayBeCopy: boolean): Entry {
    const entry = new Entry(id, message, this);
    entry.isHandled = mayBeCopy && (this.#acknowledged.has(id) || this.#uncertain.has(id));
    // V8 keeps all that a long-lived map has held until its next full collection.
    if (++this.#added % (4 * this.#window) === 0) {
      this.#open = new Map(this.#open);
    }
    this.#window = Math.max(this.#window, this.#open.set(id, entry).size);
    if (entry.isHandled) {
      this.#held.unshift(entry);
    }
    return entry;
  }

  #settled(entry: Entry): void {
    this.#heldBytes -= entry.bytes;
    entry.bytes = 0;
    this.release();
    this.#listener.onSettled?.(entry);
  }
}
