import { now } from "../../lib/time.ts";
import { type Delivery, offsetOf } from "../delivery.ts";
import type { UndeliveredMessages } from "./undelivered-messages.ts";

/** The maximum expected delay between deliveries of one message to two subscriptions. */
const maxSkewMs = 2_000;
/**
 * The silence that a shared consumer needs if the subscription may have delivered messages to other consumers, which
 * can fill its window with slow jobs. It outlasts the usual overlap of two replicas in a rolling deploy.
 */
const busyNeighborMs = 12_000;
/** The number of missing messages that a shared consumer needs, if it appears to be alone, or if it does not. */
const minMissingAlone = 3;
const minMissingShared = 11;
/** A stale cursor blocks its topic after about 32 messages, so more may never arrive. */
const maxMissingShared = 25;

/**
 * - `"none"`: the subscription may be working.
 * - `"suspected"`: messages have been missing since a reload, but too few to rule out that they went to other consumers.
 * - `"stalled"`: the subscription has stalled, unless other consumers are holding its messages.
 */
export type StallState = "none" | "suspected" | "stalled";

/** Decides what the messages that only the witness has received say about a subscription. Performs no I/O. */
export class StallEvidence {
  /** Whether the topic is known to have moved or failed over. */
  hasSeenReload = false;
  /** Whether the subscription accepted no commands after a publish, which would have woken a working one. */
  isBlocked = false;
  readonly #isExclusive: boolean;
  readonly #undelivered: UndeliveredMessages;
  readonly #isReady: () => boolean;
  /** Whether the consumer has received nothing since it saw the topic reload. */
  #isSilentSinceReload = false;
  #isFirstConsumer = false;
  /** The largest step between offsets. Brokers serve consumers in turn, so it estimates the number of consumers. */
  #largestStep = 0;
  #lastOffset: number | undefined;
  #silentSince = now();
  #attachedAt = now();
  #idleSince = now();

  /** @param isReady Whether the consumer is waiting for messages, rather than paused, reconnecting or busy. */
  constructor(isExclusive: boolean, undelivered: UndeliveredMessages, isReady: () => boolean) {
    this.#isExclusive = isExclusive;
    this.#undelivered = undelivered;
    this.#isReady = isReady;
  }

  /** Called before Subscribe if the subscription has had no consumer since the topic was loaded. */
  onFirstConsumer(): void {
    this.onReload();
    this.#isFirstConsumer = true;
  }

  onReload(): void {
    this.hasSeenReload = true;
    this.#isSilentSinceReload = true;
    this.#silentSince = now();
  }

  onAttached(): void {
    this.isBlocked = false;
    this.#attachedAt = now();
    this.#idleSince = now();
  }

  onDelivery({ message }: Delivery): void {
    const offset = offsetOf(message);
    this.#largestStep = Math.max(this.#largestStep, offset - (this.#lastOffset ?? offset));
    this.#lastOffset = offset;
    this.onProgress();
  }

  /** Called when the subscription has delivered a message, or has been recreated. */
  onProgress(): void {
    this.#isSilentSinceReload = false;
    this.#isFirstConsumer = false;
    this.#silentSince = now();
    this.onAttached();
  }

  /** Whether a message that the witness received after `time` is overdue. */
  hasMissingSince(time: number): boolean {
    // Other consumers may have handled everything while this one was reconnecting.
    const first = this.#undelivered.all().find(({ sentAt }) => sentAt > time && sentAt >= this.#attachedAt);
    return first !== undefined && Math.min(this.idleMs(), now() - first.sentAt) >= maxSkewMs;
  }

  /** The time of the latest delivery or reload. */
  silentSince(): number {
    return this.#silentSince;
  }

  /** How long the consumer has been waiting for a message, as far as the calls of `state` show. */
  idleMs(): number {
    return now() - this.#idleSince;
  }

  /** Whether other consumers cannot have filled the subscription's window without this consumer noticing. */
  hasFullView(): boolean {
    return this.#isExclusive || this.isBlocked || this.#isSilentSinceReload || this.#largestStep === 1;
  }

  state(): StallState {
    if (!this.#isReady()) {
      this.#idleSince = now();
      return "none";
    }
    const missing = this.#undelivered.all().filter(({ sentAt }) => sentAt >= this.#silentSince);
    const missingMs = Math.min(this.idleMs(), now() - (missing[0]?.sentAt ?? now()));
    if (!this.hasMissingSince(Number.NEGATIVE_INFINITY) || (!this.hasFullView() && missingMs < busyNeighborMs)) {
      return "none";
    }
    if (missing.length >= this.#minMissing()) {
      return "stalled";
    }
    return this.#isSilentSinceReload ? "suspected" : "none";
  }

  #minMissing(): number {
    if (this.#isExclusive || this.isBlocked) {
      return 1;
    }
    if (this.#isFirstConsumer || this.#largestStep === 1) {
      return minMissingAlone;
    }
    return Math.min(Math.max(minMissingShared, 2 * this.#largestStep), maxMissingShared);
  }
}
