import { RecentSet } from "../../lib/bounded-collections.ts";
import { now } from "../../lib/time.ts";
import { readDeduplicationId, readGivenId } from "../../producer/deduplication-id.ts";
import { type DeliveredMessage, idOf } from "../../wire/delivered-message.ts";
import { type Delivery, type DeliverySource, offsetOf } from "../delivery.ts";

/** The callbacks through which a ledger reports changes and queries its session. */
export interface LedgerListener {
  /** Called for each new message that the application should receive. */
  onDelivery(delivery: Delivery): void;
  /** Called when a message has been handled or discarded. */
  onSettled?(delivery: Delivery): void;
  /** Whether the message's acknowledgement must be delayed. Called again whenever the ledger changes. */
  holdsAck?(delivery: Delivery): boolean;
  /** Sends the acknowledgement. Returns whether it was sent before the message's lease expired. */
  acknowledge?(delivery: Delivery): boolean;
  /** Whether the message's lease is still valid. Returns `undefined` while no stream is open. */
  isLeased?(delivery: Delivery): boolean | undefined;
  onAbandoned?(delivery: Delivery): void;
  /** Grants the broker more flow-control credit. */
  onRoom?(bytes: number): void;
}

/**
 * A ledger entry. This is a class rather than an object literal: once some objects from a literal survive a garbage
 * collection, V8 allocates all later ones in the old generation.
 */
class Entry implements Delivery {
  readonly id: string;
  readonly sentId: string | undefined;
  readonly givenId: string | undefined;
  readonly message: DeliveredMessage;
  readonly source: DeliverySource;
  sentAt: number = Number.NaN;
  isHandled = false;
  hasSucceeded = false;
  isLost = false;
  /**
   * Whether the message arrived on the current stream. For other messages, the broker runs no ack timeout and ignores
   * acknowledgements.
   */
  isCurrent = true;
  /** Whether the message arrived with a new highest offset, right after an acknowledgement freed a window slot. */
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

/** The broker's default limit on unacknowledged messages. */
const usualWindow = 10;
/**
 * Maximum total size of unhandled messages, in bytes. The client reads eagerly up to this limit, because a paused
 * stream blocks other clients.
 */
const maxHeldBytes = 64 * 1024 * 1024;
/**
 * The maximum expected delay before the broker delivers a message, once the message is published or a window slot
 * becomes free.
 */
const promptMs = 1_000;

/**
 * Tracks the messages of one partition from arrival to acknowledgement. Performs no I/O.
 *
 * A broker redelivers unacknowledged messages on every new stream and when their ack timeout expires. The ledger drops
 * a redelivery of a message that it still holds, and acknowledges a redelivery of a message that was handled. If a
 * message is handled while no stream is open, it is acknowledged when it is redelivered.
 */
export class Ledger implements DeliverySource {
  readonly topic: string;
  readonly partition: number | undefined;
  readonly subscription: string;
  readonly #listener: LedgerListener;
  /** Unacknowledged messages, in arrival order. */
  #open = new Map<string, Entry>();
  #added = 0;
  /** Handled messages whose acknowledgement is being delayed. */
  readonly #held: Entry[] = [];
  readonly #acknowledged = new RecentSet<string>(1_000);
  /**
   * IDs of messages whose acknowledgement the broker may have missed or ignored. The capacity matches the largest
   * delivery window, because a redelivery may arrive after many other messages.
   */
  readonly #uncertain = new RecentSet<string>(10_000);
  #acknowledgedAt = Number.NEGATIVE_INFINITY;
  #receivedAt = Number.NEGATIVE_INFINITY;
  #window = usualWindow;
  // Only reliable topics have offsets, starting at 0. If two messages on one stream have offset 0, the topic is
  // non-reliable.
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
    const offset = offsetOf(message);
    const id = this.#identify(message, offset);
    const known = this.#open.get(id);
    const entry = known ?? this.#add(id, message, offset <= this.#highest);
    entry.sentAt = now();
    entry.isCurrent = true;
    entry.isLost = false;
    entry.isRefill = offset > this.#highest && entry.sentAt - this.#acknowledgedAt < promptMs;
    this.#highest = Math.max(this.#highest, offset);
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

  /**
   * Switches to a new stream. If `keepsOpen` is set, the broker still expects Acks for the messages of the previous
   * stream and will not redeliver them.
   */
  nextStream(keepsOpen: boolean): void {
    this.#first = undefined;
    this.#owedBytes = 0;
    for (const entry of this.#open.values()) {
      entry.isCurrent = keepsOpen;
    }
  }

  /** Marks messages that have been, or will be, reassigned to another consumer. */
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

  /** Sends any acknowledgements and flow-control credit that no longer need to be delayed. */
  release(): void {
    // Iterate in reverse, because older acknowledgements may have been waiting for the most recent one.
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
    // For a non-reliable topic, the dispatcher drops the oldest messages instead of applying backpressure.
    if (this.#owedBytes > 0 && !(this.isBehind() && this.#isReliable)) {
      const bytes = this.#owedBytes;
      this.#owedBytes = 0;
      this.#listener.onRoom?.(bytes);
    }
  }

  isReliable(): boolean {
    return this.#isReliable;
  }

  /** Whether the topic is known to be reliable. */
  hasOffsets(): boolean {
    return this.#highest > 0;
  }

  /**
   * Whether this is the message's first delivery. Brokers do not report a delivery count, so the result is inferred
   * from timing.
   */
  isFirstDelivery(delivery: Delivery): boolean {
    const { isRefill, sentAt, message } = delivery as Entry;
    return isRefill || Math.abs(Date.now() - (now() - sentAt) - message.publishTime) < promptMs;
  }

  /** Time since a new message was last received or a message was last acknowledged. */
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

  /** The unacknowledged messages received on the current stream. */
  current(): Delivery[] {
    return [...this.#open.values()].filter(({ isCurrent }) => isCurrent);
  }

  unhandled(): number {
    return this.#open.size - this.#held.length;
  }

  /**
   * Returns the message's ID, and learns whether the topic is reliable. Without offsets, messages share an ID if
   * producers of the same name send them in the same millisecond. A non-reliable topic has no redeliveries, so such a
   * message is a new one.
   */
  #identify(message: DeliveredMessage, offset: number): string {
    const id = idOf(message);
    if (offset > 0 || this.#highest > 0) {
      this.#isReliable = true;
    } else if (this.#isReliable) {
      const fingerprint = `${id} ${contentFingerprint(message)}`;
      this.#first ??= fingerprint;
      this.#isReliable = this.#first === fingerprint;
    }
    const isTaken = !this.#isReliable && (this.#open.has(id) || this.#wasHandled(id));
    return isTaken ? `${id}:${this.#added}` : id;
  }

  #wasHandled(id: string): boolean {
    return this.#acknowledged.has(id) || this.#uncertain.has(id);
  }

  #add(id: string, message: DeliveredMessage, mayBeCopy: boolean): Entry {
    const entry = new Entry(id, message, this);
    entry.isHandled = mayBeCopy && this.#isReliable && this.#wasHandled(id);
    // V8 retains deleted entries of a long-lived map until the next full collection.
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

/** Covers only what a redelivery cannot change. Brokers add attributes, such as a checkpoint. */
function contentFingerprint({ payload, routingKey, attributes, publishTime }: DeliveredMessage): string {
  const checksum = payload.reduce((hash, byte) => Math.imul(hash ^ byte, 16_777_619), payload.length);
  return `${checksum} ${routingKey} ${readDeduplicationId(attributes, publishTime)}`;
}
