import { RecentSet } from "../../lib/recent-set.ts";
import { sleep } from "../../lib/sleep.ts";
import { now } from "../../lib/time.ts";
import { type Delivery, offsetOf } from "../delivery.ts";
import { Ledger } from "../partition/ledger.ts";
import type { RepairContext } from "./context.ts";
import { maxMessages, type UndeliveredMessages } from "./undelivered-messages.ts";

const pollMs = 100;
/** The silence after which a witness that has not reached the first new delivery is assumed to have no more. */
const maxSilenceMs = 2_000;

/** The outcome of a backfill. */
export interface Backfilled {
  readonly count: number;
  /** Whether the messages follow the subscription's last delivery without a gap, so that no backlog was lost. */
  readonly isComplete: boolean;
  /** Number of messages that did not fit in the witness's buffer. */
  readonly evicted: number;
}

/** Merges the messages that only the witness has received into the deliveries of the subscription. */
export class Backfill {
  readonly #context: RepairContext;
  /** The recovered messages. No broker expects acknowledgements for them. */
  readonly #ledger: Ledger;
  readonly #ids = new RecentSet<string>(maxMessages);
  /** Set from `hold` until the backfill has ended. `held` is unset once the new deliveries have been released. */
  #repair: { held: Delivery[] | undefined; firstNew?: Delivery } | undefined;
  /** The offset that follows the latest delivery. It decreases if delivery restarts at the cursor after a move. */
  #nextOffset: number | undefined;

  constructor(context: RepairContext) {
    this.#context = context;
    this.#ledger = new Ledger(context.options, context.options.listener);
  }

  isActive(): boolean {
    return this.#repair !== undefined;
  }

  onDelivery(delivery: Delivery): void {
    if (this.#repair) {
      this.#repair.firstNew ??= delivery;
    }
    if (this.#repair?.held) {
      this.#repair.held.push(delivery);
    } else if (this.#ids.has(delivery.id)) {
      delivery.source.handled(delivery);
    } else {
      this.#nextOffset = offsetOf(delivery.message) + 1;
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
  async merge(undelivered: UndeliveredMessages, closing: AbortSignal): Promise<Backfilled> {
    const start = this.#nextOffset ?? Number.NaN;
    const offsets: number[] = [];
    let evicted = 0;
    for (let progressAt = now(), isOver = false; !isOver; ) {
      await sleep(pollMs, closing);
      const { firstNew, held } = this.#repair ?? {};
      // Once released, a new delivery may be on its way. Without it, the end of the backfill is unknown.
      const isSilent = now() - progressAt >= maxSilenceMs || closing.aborted;
      if (held || firstNew || isSilent) {
        evicted += undelivered.evicted;
        const { earlier, hasReached } = splitAt(undelivered.all(), firstNew);
        undelivered.clear();
        this.deliver(earlier);
        offsets.push(...earlier.map(({ message }) => offsetOf(message)));
        isOver = hasReached || (isSilent && (earlier.length === 0 || !firstNew));
        if (earlier.length > 0) {
          progressAt = now();
        } else {
          this.#release();
        }
      }
    }
    this.end();
    const isComplete = offsets.length > 0 && offsets.every((offset, i) => offset === start + i);
    return { count: offsets.length, isComplete, evicted };
  }

  /** Passes messages of the witness to the application. */
  deliver(messages: readonly Delivery[]): void {
    for (const { id, message } of messages) {
      this.#ids.add(id);
      this.#nextOffset = offsetOf(message) + 1;
      this.#ledger.receive(message, 0);
    }
  }

  /** Warns about recovered messages that the application has not handled. */
  close(): void {
    const { cluster, options } = this.#context;
    const count = this.#ledger.unhandled();
    if (count > 0) {
      const problem = `subscription ${options.subscription} on ${options.topicName} was closed with ${count} unhandled message(s)`;
      const cause = "they were published during a repair and will not be redelivered";
      cluster.events.warn("MESSAGES_MISSED", `${problem}; ${cause}`);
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
function splitAt(messages: Delivery[], firstNew: Delivery | undefined): { earlier: Delivery[]; hasReached: boolean } {
  const index = messages.findIndex(({ id }) => id === firstNew?.id);
  const newest = messages.at(-1);
  const isAdjacent = newest && firstNew && offsetOf(newest.message) + 1 === offsetOf(firstNew.message);
  return { earlier: index < 0 ? messages : messages.slice(0, index), hasReached: index >= 0 || isAdjacent === true };
}
