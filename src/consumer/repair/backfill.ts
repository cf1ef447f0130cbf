import { RecentSet } from "../../lib/bounded-collections.ts";
import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";
import { isSingleConsumer } from "../../wire/subscription-type.ts";
import { type Delivery, offsetOf } from "../delivery.ts";
import { DispatchDetector } from "../partition/dispatch-detector.ts";
import { Ledger } from "../partition/ledger.ts";
import { LogPosition } from "../partition/log-position.ts";
import { type Loss, mergeLosses, rangeBetween, republishAdvice, unhandledLoss } from "../partition/loss-reports.ts";
import type { RepairContext } from "./context.ts";
import { maxMessages, type UndeliveredMessages } from "./undelivered-messages.ts";

const pollMs = 100;
/** The silence after which a witness that has not reached the first new delivery is assumed to have no more. */
const maxIdleMs = 2_000;

/** The outcome of a backfill. */
export interface BackfillResult {
  readonly count: number;
  /** The backlog that may have been lost, or `undefined` if the backfill is known to be complete. */
  readonly loss: Loss | undefined;
}

/** Merges the messages that only the witness has received into the deliveries of the subscription. */
export class Backfill {
  readonly #context: RepairContext;
  /** The recovered messages. No broker expects acknowledgements for them. */
  readonly #ledger: Ledger;
  readonly #ids = new RecentSet<string>(maxMessages);
  /** Set from `hold` until the backfill has ended. `held` is unset once the new deliveries have been released. */
  #repair: { held: Delivery[] | undefined; firstNew?: Delivery } | undefined;
  readonly #position = new LogPosition();
  /** The backlog that `deliverAhead` has skipped. It is lost if the subscription is deleted before it resumes. */
  #skipped: Loss | undefined;

  constructor(context: RepairContext) {
    this.#context = context;
    this.#ledger = new Ledger(
      context.options,
      context.options.listener,
      new DispatchDetector(context.options.topicDispatch),
    );
  }

  isActive(): boolean {
    return this.#repair !== undefined;
  }

  onDelivery(delivery: Delivery): void {
    if (this.#repair) {
      this.#repair.firstNew ??= delivery;
    } else {
      this.#skipped = undefined;
    }
    if (this.#repair?.held) {
      this.#repair.held.push(delivery);
    } else if (this.#ids.has(delivery.id)) {
      delivery.source.markHandled(delivery);
    } else {
      this.#position.advance(delivery.message);
      this.#context.options.listener.onDelivery(delivery);
    }
  }

  onSettled(delivery: Delivery): void {
    if (!this.#ids.has(delivery.id)) {
      this.#context.options.listener.onSettled?.(delivery);
    }
  }

  /** Holds back the subscription's deliveries until `merge` or `end`. */
  hold(): void {
    this.#repair ??= { held: [] };
  }

  end(): void {
    this.#release();
    this.#repair = undefined;
  }

  /**
   * Delivers the witness's messages up to the first new delivery. New deliveries wait only while the witness is making
   * progress, because brokers skip messages for a lagging consumer. If the witness is slower, its messages arrive late.
   */
  async merge(undelivered: UndeliveredMessages, closing: AbortSignal): Promise<BackfillResult> {
    const start = this.#position.clone();
    const recovered: DeliveredMessage[] = [];
    let evicted = 0;
    for (let progressAt = now(), isDone = false; !isDone;) {
      await sleep(pollMs, closing);
      const { firstNew, held } = this.#repair ?? {};
      // Once released, a new delivery may be on its way. Without it, the end of the backfill is unknown.
      const isIdle = now() - progressAt >= maxIdleMs || closing.aborted;
      if (held || firstNew || isIdle) {
        evicted += undelivered.evicted;
        const { earlier, isCaughtUp } = splitAt(undelivered.all(), firstNew);
        undelivered.clear();
        this.#deliver(earlier);
        recovered.push(...earlier.map(({ message }) => message));
        isDone = isCaughtUp || (isIdle && (earlier.length === 0 || !firstNew));
        if (earlier.length > 0) {
          progressAt = now();
        } else {
          this.#release();
        }
      }
    }
    const firstNew = this.#repair?.firstNew?.message;
    this.end();
    const messages = firstNew ? [...recovered, firstNew] : recovered;
    const loss = this.#lossSince(start, messages, evicted, undelivered.isInterrupted);
    this.#skipped = undefined;
    return { count: recovered.length, loss };
  }

  /** The outcome of a repair that ends before `merge`. */
  unmergedResult(): BackfillResult {
    return { count: 0, loss: this.#lossSince(this.#position, []) };
  }

  /** Called when another consumer takes over. This one then no longer knows which offsets have been handled. */
  onTakeover(): void {
    this.#position.offset = -1;
    this.#skipped = undefined;
  }

  /** Passes messages of the witness to the application while the stalled subscription still exists. */
  deliverAhead(deliveries: readonly Delivery[]): void {
    if (deliveries.length > 0) {
      const messages = deliveries.map(({ message }) => message);
      this.#skipped = this.#lossSince(this.#position, messages);
      this.#deliver(deliveries);
    }
  }

  /** Returns what a deletion loses, given the messages that have followed `start`. */
  #lossSince(start: LogPosition, messages: DeliveredMessage[], evicted = 0, isInterrupted = false): Loss | undefined {
    const { missing, isComplete } = backlogGap(start, messages);
    // In a shared subscription, other consumers may have received the missing messages.
    const count = Math.max(isSingleConsumer(this.#context.options.type) ? missing : 0, evicted);
    if (isComplete && count === 0 && !isInterrupted) {
      return this.#skipped;
    }
    const loss = { count, ...rangeBetween(start.publishTime) };
    return this.#skipped ? mergeLosses(this.#skipped, loss) : loss;
  }

  #deliver(messages: readonly Delivery[]): void {
    for (const { id, message } of messages) {
      this.#ids.add(id);
      this.#position.advance(message);
      this.#ledger.receive(message, 0);
    }
  }

  /** Warns about recovered messages that the application has not handled. */
  close(): void {
    const { cluster, options } = this.#context;
    const loss = unhandledLoss(this.#ledger.unacked.values());
    if (loss) {
      options.listener.onEvent?.({ type: "missed", count: loss.count });
      const problem = `subscription ${options.subscription} on ${options.topicName} was closed and lost ${loss.count} unhandled message(s)`;
      const cause = "they were published during a repair and will not be redelivered";
      cluster.events.warn("MESSAGES_MISSED", `${problem}: ${cause}; ${republishAdvice(loss)}`);
    }
  }

  #release(): void {
    if (this.#repair?.held) {
      const { held } = this.#repair;
      this.#repair.held = undefined;
      for (const delivery of held) {
        this.onDelivery(delivery);
      }
    }
  }
}

/** Returns the messages that precede `firstNew`, and whether no more can follow. */
function splitAt(messages: Delivery[], firstNew: Delivery | undefined): { earlier: Delivery[]; isCaughtUp: boolean } {
  const index = messages.findIndex(({ id }) => id === firstNew?.id);
  const newest = messages.at(-1);
  const isAdjacent = newest && firstNew && offsetOf(newest.message) + 1 === offsetOf(firstNew.message);
  return { earlier: index < 0 ? messages : messages.slice(0, index), isCaughtUp: index >= 0 || isAdjacent === true };
}

/** What the offsets of the recovered messages say about the backlog of a deleted subscription. */
interface BacklogGap {
  /** Number of messages that this consumer has neither received nor recovered. More may be missing. */
  readonly missing: number;
  /** Whether the messages continue from `position` without a gap, so that nothing was lost. */
  readonly isComplete: boolean;
}

/** Compares the messages that follow a repair with the consumer's position before the repair. */
function backlogGap(position: LogPosition, messages: readonly DeliveredMessage[]): BacklogGap {
  if (position.offset < 0) {
    return { missing: 0, isComplete: false };
  }
  const isNewLog = messages.some((message) => position.isInNewLog(message));
  const offsets = new Set(messages.map(offsetOf).filter((offset) => offset <= position.offset === isNewLog));
  // A new log starts after the last uploaded offset, which is unknown, so only gaps between its messages count.
  const start = [...offsets].reduce((lowest, offset) => Math.min(lowest, offset), position.offset + 1);
  const end = [...offsets].reduce((highest, offset) => Math.max(highest, offset + 1), start);
  const missing = end - start - offsets.size;
  return { missing, isComplete: !isNewLog && offsets.size > 0 && missing === 0 };
}
