import type { ClientContext } from "../../context.ts";
import { delay } from "../../lib/timers.ts";
import { attribute } from "../../wire/attributes.ts";
import type { Delivery } from "../delivery.ts";
import { extendLease } from "../partition/extend-visibility.ts";
import { wasCanceledLocally } from "./canceled-tasks.ts";
import { continueIfExpired, isExpiredJob } from "./expired-jobs.ts";

const pollIntervalMs = 2_000;
const maxConcurrentCalls = 64;

/**
 * Detects canceled tasks by periodically requesting a zero-length lease extension for each task message. Brokers do
 * not notify consumers of cancellations.
 */
export class CancellationPoller {
  readonly #client: ClientContext;
  /** The watched messages, each mapped to whether the broker reported it as gone in the previous poll. */
  readonly #watched = new Map<Delivery, boolean>();
  /** The orphaned messages that the broker has delivered again since the seek. */
  readonly #returned = new WeakSet<Delivery>();
  #isRunning = false;

  constructor(client: ClientContext) {
    this.#client = client;
  }

  add(delivery: Delivery): void {
    const { attributes } = delivery.message;
    if (
      (attribute.root in attributes || attribute.parent in attributes) &&
      delivery.source.dispatch !== "non-reliable"
    ) {
      this.#watched.set(delivery, false);
      this.#schedulePoll();
    }
  }

  delete(delivery: Delivery): void {
    this.#watched.delete(delivery);
  }

  close(): void {
    this.#watched.clear();
  }

  #schedulePoll(): void {
    if (!this.#isRunning && this.#watched.size > 0 && !this.#client.closing.aborted) {
      this.#isRunning = true;
      delay(() => void this.#pollAll(), pollIntervalMs);
    }
  }

  async #pollAll(): Promise<void> {
    // Check the newest messages first, so that aborting a handler does not start the next message of the same task.
    for (const remaining = [...this.#watched.keys()]; remaining.length > 0;) {
      const batch = remaining.splice(-maxConcurrentCalls);
      const results = await Promise.all(batch.map((delivery) => this.#isGone(delivery).catch(() => false)));
      for (const [i, delivery] of batch.entries()) {
        if (results[i] && this.#watched.has(delivery)) {
          delivery.isOrphaned = false;
          // If the cause turns out to be a seek, the job continues, and can still be canceled.
          void delivery.source.abandon(delivery).then(() => delivery.isOrphaned || this.#watched.delete(delivery));
        }
      }
    }
    this.#isRunning = false;
    this.#schedulePoll();
  }

  async #isGone(delivery: Delivery): Promise<boolean> {
    const { cluster, closing: signal } = this.#client;
    const { source, message } = delivery;
    const expectsAck = source.expectsAck(delivery);
    if (expectsAck === undefined || isExpiredJob(delivery)) {
      return false;
    }
    const { target } = await cluster.ownership.owner(message.msgId?.topicName ?? "", signal);
    const limits = { timeoutMs: pollIntervalMs, signal };
    const response = await extendLease(cluster.brokers, target, message, source.subscription, 0, limits);
    if (response === "extended") {
      source.markReliable();
    }
    const dispatch = response === "gone" ? await source.resolveDispatch(signal, target) : source.dispatch;
    if (response === "unsupported" || dispatch === "non-reliable") {
      this.#watched.delete(delivery);
    }
    // A non-reliable topic reports every message as gone, and would lose an abandoned one.
    if (dispatch !== "reliable") {
      return dispatch === "unknown" && wasCanceledLocally(message);
    }
    if (delivery.isOrphaned && !this.#returned.has(delivery)) {
      // The broker does not know a message that a seek has skipped, whether or not its task is canceled.
      if (response === "extended") {
        this.#returned.add(delivery);
      }
      return wasCanceledLocally(message);
    }
    const wasGone = this.#watched.get(delivery);
    if (wasGone !== undefined) {
      this.#watched.set(delivery, response === "gone");
    }
    // A new owner may not have dispatched the message yet.
    return response === "gone" && (expectsAck || wasGone === true) && !continueIfExpired(delivery, cluster.events);
  }
}
