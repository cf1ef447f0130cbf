import { now } from "../../lib/time.ts";
import { type Delivery, offsetOf } from "../delivery.ts";
import type { UndeliveredMessages } from "./undelivered-messages.ts";

/** The maximum expected delay between deliveries of one message to two subscriptions. */
const maxSkewMs = 2_000;
/**
 * The silence that a shared consumer needs if the subscription may have delivered messages to other consumers, which
 * can fill its window with slow jobs.
 */
const sharedIdleThresholdMs = 12_000;
/**
 * The same for a consumer that has seen no reload, such as the new replica in a rolling deploy. It outlasts the usual
 * grace period, because a deletion would succeed if it coincided with the exit of the replica that holds the window.
 */
const deployIdleThresholdMs = 30_000;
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
  /** The time of the latest delivery or reload. */
  idleSince: number = now();
  readonly #isExclusive: boolean;
  readonly #undelivered: UndeliveredMessages;
  readonly #readySince: () => number | undefined;
  /** Whether the consumer has received nothing since it saw the topic reload. */
  #isIdleSinceReload = false;
  #isFirstConsumer = false;
  /** The largest step between offsets. Brokers serve consumers in turn, so it estimates the number of consumers. */
  #largestStep = 0;
  #lastOffset: number | undefined;
  #busyAt = now();

  /**
   * @param readySince Returns the time since which the consumer has had its stream, or `undefined` if it has none, is
   *   paused, or has unhandled messages that are not parked.
   */
  constructor(isExclusive: boolean, undelivered: UndeliveredMessages, readySince: () => number | undefined) {
    this.#isExclusive = isExclusive;
    this.#undelivered = undelivered;
    this.#readySince = readySince;
  }

  /** Called before Subscribe if the subscription has had no consumer since the topic was loaded. */
  onFirstConsumer(): void {
    this.onReload();
    this.#isFirstConsumer = true;
  }

  onReload(): void {
    this.hasSeenReload = true;
    this.#isIdleSinceReload = true;
    this.idleSince = now();
  }

  onDelivery({ message }: Delivery): void {
    const offset = offsetOf(message);
    this.#largestStep = Math.max(this.#largestStep, offset - (this.#lastOffset ?? offset));
    this.#lastOffset = offset;
    this.onProgress();
  }

  /** Called when the subscription has delivered a message, or has been recreated. */
  onProgress(): void {
    this.#isIdleSinceReload = false;
    this.#isFirstConsumer = false;
    this.idleSince = now();
  }

  /** How long the consumer has been waiting for a message. Must be called regularly, to notice when it is busy. */
  idleMs(): number {
    const readySince = this.#readySince();
    if (readySince === undefined) {
      this.#busyAt = now();
    }
    return now() - Math.max(readySince ?? 0, this.#busyAt, this.idleSince);
  }

  /** Whether the witness received a message after `time` that the subscription should have delivered by now. */
  hasOverdueMessage(time: number): boolean {
    return this.#missingMessages().some(({ deliveredAt }) => deliveredAt > time && now() - deliveredAt >= maxSkewMs);
  }

  /** Like `hasOverdueMessage`, but only if the consumer was connected then, and has been ready for it. */
  hasMissedMessage(time: number): boolean {
    // While this consumer was reconnecting, others may have handled everything.
    return this.idleMs() >= maxSkewMs && this.hasOverdueMessage(Math.max(time, this.#readySince() ?? now()));
  }

  /** Whether other consumers cannot have filled the subscription's window without this consumer noticing. */
  hasFullView(): boolean {
    return this.#isExclusive || this.#isIdleSinceReload || this.#largestStep === 1;
  }

  state(): StallState {
    if (!this.hasMissedMessage(0)) {
      return "none";
    }
    const missing = this.#missingMessages();
    const missingMs = Math.min(this.idleMs(), now() - (missing[0]?.deliveredAt ?? now()));
    const thresholdMs = this.hasSeenReload ? sharedIdleThresholdMs : deployIdleThresholdMs;
    if (missing.length >= this.#minMissing() && (this.hasFullView() || missingMs >= thresholdMs)) {
      return "stalled";
    }
    return this.#isIdleSinceReload ? "suspected" : "none";
  }

  #missingMessages(): Delivery[] {
    return this.#undelivered.all().filter(({ deliveredAt }) => deliveredAt >= this.idleSince);
  }

  #minMissing(): number {
    if (this.#isExclusive) {
      return 1;
    }
    if (this.#isFirstConsumer || this.#largestStep === 1) {
      return minMissingAlone;
    }
    return Math.min(Math.max(minMissingShared, 2 * this.#largestStep), maxMissingShared);
  }
}
