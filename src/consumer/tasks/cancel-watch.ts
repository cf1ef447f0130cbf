import type { ClientContext } from "../../context.ts";
import { delay } from "../../lib/sleep.ts";
import { isTimeout } from "../../protocol/blocked-dispatcher.ts";
import { wasCancelledHere } from "../../protocol/cancelled-tasks.ts";
import { extendLease } from "../../protocol/extend-visibility.ts";
import { attribute } from "../../wire/attributes.ts";
import type { Delivery } from "../delivery.ts";
import { isUnkept } from "./checkpoint.ts";
import { continuesExpired, isExpiredJob } from "./expired-jobs.ts";

const askEveryMs = 2_000;
const maxCalls = 64;

/**
 * Detects cancelled tasks by periodically requesting a zero-length lease extension for each task message. Brokers do
 * not notify consumers of cancellations.
 */
export class CancelWatch {
  readonly #client: ClientContext;
  /** The watched messages, each mapped to whether the broker reported it as gone in the previous poll. */
  readonly #open = new Map<Delivery, boolean>();
  #isRunning = false;

  constructor(client: ClientContext) {
    this.#client = client;
  }

  add(delivery: Delivery): void {
    const { attributes } = delivery.message;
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
    const { target } = await cluster.ownership.owner(message.msgId?.topicName ?? "", signal);
    const limits = { timeoutMs: askEveryMs, signal };
    const answer = await extendLease(cluster.brokers, target, message, source.subscription, 0, limits).catch(
      (reason) => {
        // A blocked subscription does not respond, so only cancellations made by this process are known.
        if (isTimeout(reason) && wasCancelledHere(message)) {
          return "gone" as const;
        }
        throw reason;
      },
    );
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
}
