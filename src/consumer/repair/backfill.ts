import { RecentSet } from "../../lib/recent-set.ts";
import { sleep } from "../../lib/sleep.ts";
import { type Delivery, offsetOf } from "../delivery.ts";
import { Ledger } from "../partition/ledger.ts";
import type { RepairContext } from "./context.ts";
import { maxMessages, type UndeliveredMessages } from "./undelivered-messages.ts";

/** Idle time after which the witness is considered caught up. The broker sends its backlog in a single burst. */
const settleMs = 100;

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
  /** Messages from a recreated subscription, held until the backfill has been delivered. */
  #held: Delivery[] | undefined;
  /** The offset that follows the latest delivery. It decreases if delivery restarts at the cursor after a move. */
  #nextOffset: number | undefined;

  constructor(context: RepairContext) {
    this.#context = context;
    this.#ledger = new Ledger(context.options, context.options.listener);
  }

  onDelivery(delivery: Delivery): void {
    if (this.#held) {
      this.#held.push(delivery);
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

  /** Holds back the subscription's deliveries until `release`. */
  hold(): void {
    this.#held ??= [];
  }

  /** Delivers the undelivered messages, ahead of those that were held back. */
  async deliver(undelivered: UndeliveredMessages, closing: AbortSignal): Promise<Backfilled> {
    this.#held ??= [];
    const messages = await whenCaughtUp(undelivered, this.#held, closing);
    const firstOffset = this.#nextOffset ?? Number.NaN;
    const isComplete = messages.length > 0 && messages.every(({ message }, i) => offsetOf(message) === firstOffset + i);
    const { evicted } = undelivered;
    undelivered.clear();
    for (const { id, message } of messages) {
      this.#ids.add(id);
      this.#nextOffset = offsetOf(message) + 1;
      this.#ledger.receive(message, 0);
    }
    this.release();
    return { count: messages.length, isComplete, evicted };
  }

  release(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const delivery of held) {
      this.onDelivery(delivery);
    }
  }

  isHolding(): boolean {
    return this.#held !== undefined;
  }

  /** Warns about recovered messages that the application has not handled. */
  close(): void {
    const { cluster, options } = this.#context;
    const count = this.#ledger.unhandled();
    if (count > 0) {
      const problem = `subscription ${options.subscription} on ${options.topicName} was closed with ${count} unhandled message(s)`;
      cluster.events.warn(
        "MESSAGES_MISSED",
        `${problem}; they were published during a repair and will not be redelivered`,
      );
    }
  }
}

/** Resolves with the undelivered messages once the witness reaches the first new delivery or goes idle. */
async function whenCaughtUp(
  undelivered: UndeliveredMessages,
  held: readonly Delivery[],
  closing: AbortSignal,
): Promise<Delivery[]> {
  for (let previous = undelivered.all().at(-1); ; ) {
    await sleep(settleMs, closing);
    const messages = undelivered.all();
    const [newest, firstNew] = [messages.at(-1), held[0]];
    // From the first new delivery on, the subscription delivers the messages itself.
    const overlap = messages.findIndex(({ id }) => id === firstNew?.id);
    if (overlap >= 0) {
      return messages.slice(0, overlap);
    }
    if (newest === previous || (newest && firstNew && offsetOf(newest.message) + 1 >= offsetOf(firstNew.message))) {
      return messages;
    }
    previous = newest;
  }
}
