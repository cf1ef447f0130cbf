import type { ClientContext } from "../../context.ts";
import { now } from "../../lib/time.ts";
import { delay } from "../../lib/timers.ts";
import { isTimeout } from "../../protocol/blocked-dispatcher.ts";
import { wasCancelledHere } from "../../protocol/canceled-tasks.ts";
import { extendLease } from "../../protocol/extend-visibility.ts";
import { attribute } from "../../wire/attributes.ts";
import type { Delivery, DeliverySource } from "../delivery.ts";
import { isUnkept } from "./checkpoint.ts";
import { continuesExpired, isExpiredJob } from "./expired-jobs.ts";

const askEveryMs = 2_000;
const maxCalls = 64;

/** A partition whose subscription does not respond. */
interface Blocked {
  /** The time of the first timeout. */
  readonly since: number;
  nextPollAt: number;
}

/**
 * Detects cancelled tasks by periodically requesting a zero-length lease extension for each task message. Brokers do
 * not notify consumers of cancellations.
 */
export class CancelWatch {
  readonly #client: ClientContext;
  /** The watched messages, each mapped to whether the broker reported it as gone in the previous poll. */
  readonly #open = new Map<Delivery, boolean>();
  readonly #blocked = new WeakMap<DeliverySource, Blocked>();
  #isRunning = false;

  constructor(client: ClientContext) {
    this.#client = client;
  }

  add(delivery: Delivery): void {
    const { attributes } = delivery.message;
    // A delivery shows that the subscription has resumed.
    this.#blocked.delete(delivery.source);
    if ((attribute.root in attributes || attribute.parent in attributes) && delivery.source.isReliable()) {
      this.#open.set(delivery, false);
      this.#later();
    }
  }

  delete(delivery: Delivery): void {
    this.#open.delete(delivery);
  }

  close(): void {
    this.#open.clear();
  }

  #later(): void {
    if (!this.#isRunning && this.#open.size > 0 && !this.#client.closing.aborted) {
      this.#isRunning = true;
      delay(() => void this.#askAll(), askEveryMs);
    }
  }

  async #askAll(): Promise<void> {
    // Check the newest messages first, so that aborting a handler does not start the next message of the same task.
    for (const left = [...this.#open.keys()]; left.length > 0; ) {
      const some = left.splice(-maxCalls);
      const answers = await Promise.all(some.map((one) => this.#isGone(one).catch(() => false)));
      for (const [i, delivery] of some.entries()) {
        if (answers[i] && this.#open.delete(delivery)) {
          delivery.source.abandon(delivery);
        }
      }
    }
    this.#isRunning = false;
    this.#later();
  }

  async #isGone(delivery: Delivery): Promise<boolean> {
    const { cluster, closing: signal } = this.#client;
    const { source, message } = delivery;
    const holds = source.holds(delivery);
    if (holds === undefined || isExpiredJob(delivery)) {
      return false;
    }
    // A blocked subscription does not respond, so only cancellations made by this process are known.
    if (!this.#claimPoll(source)) {
      return wasCancelledHere(message);
    }
    const { target } = await cluster.ownership.owner(message.msgId?.topicName ?? "", signal);
    const limits = { timeoutMs: askEveryMs, signal };
    const answer = await extendLease(cluster.brokers, target, message, source.subscription, 0, limits).catch(
      (reason) => (isTimeout(reason) ? ("blocked" as const) : Promise.reject(reason)),
    );
    if (answer === "blocked") {
      this.#blocked.set(source, this.#blocked.get(source) ?? { since: now(), nextPollAt: now() });
      return wasCancelledHere(message);
    }
    this.#blocked.delete(source);
    if (answer === "unsupported" || (answer === "gone" && (await isUnkept(cluster, target, delivery)))) {
      this.#open.delete(delivery);
    }
    const wasGone = this.#open.get(delivery);
    if (wasGone !== undefined) {
      this.#open.set(delivery, answer === "gone");
    }
    // A new owner may not have dispatched the message yet.
    return answer === "gone" && (holds || wasGone === true) && !continuesExpired(delivery, cluster.events);
  }

  /**
   * Whether a message may be polled now. Each unanswered poll stays in the subscription's queue until the next publish,
   * and a full queue blocks its consumers. A blocked partition is therefore polled for only one message, at intervals
   * that double.
   */
  #claimPoll(source: DeliverySource): boolean {
    const blocked = this.#blocked.get(source);
    if (!blocked) {
      return true;
    }
    if (now() < blocked.nextPollAt) {
      return false;
    }
    blocked.nextPollAt = now() + Math.max(askEveryMs, now() - blocked.since);
    return true;
  }
}
