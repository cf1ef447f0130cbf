import { type DanubeError, isDanubeError } from "../../errors.ts";
import { untilAborted } from "../../lib/abort.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { sleep } from "../../lib/timers.ts";
import { mayBeBlocked, probeSubscription } from "../../protocol/subscription-probe.ts";
import { isAccessDenied } from "../errors.ts";
import { streamEndDelayMs } from "../partition/consumer-stream.ts";
import type { PartitionConsumer } from "../partition/interfaces.ts";
import { republishAdvice } from "../partition/loss-reports.ts";
import { Backfill, type BackfillResult } from "./backfill.ts";
import { markOwnerStale, needsRepairs, type RepairContext } from "./context.ts";
import type { SubscriptionPolicy } from "./subscription-policy.ts";
import { SubscriptionWatcher, type WatchedSubscription } from "./subscription-watcher.ts";

/** The time limit for recreating a deleted subscription while the application is shutting down. */
const shutdownTimeoutMs = 5_000;

/** An attempt to delete the subscription. `backfillResult` is set once a new consumer has taken over. */
interface Deletion {
  outcome?: Promise<"deleted" | "rejected" | "unknown">;
  backfillResult?: BackfillResult;
}

/** Performs the steps of a repair when its watcher requests them, and owns the consumer that they replace. */
export class Repairer implements WatchedSubscription {
  readonly watcher: SubscriptionWatcher;
  readonly backfill: Backfill;
  consumer: PartitionConsumer;
  readonly #context: RepairContext;
  readonly #policy: SubscriptionPolicy;
  readonly #createConsumer: () => PartitionConsumer;
  /** Set while this process may have deleted the subscription. It then backfills all that its witness receives. */
  #deletion: Deletion | undefined;
  /**
   * Set if the subscription has been seen dead since the consumer last connected. This process then backfills too:
   * another replica with a younger witness may have deleted the subscription, or it may have resumed only to stall
   * again.
   */
  #wasDead = false;
  #finishing: Promise<void> | undefined;

  constructor(context: RepairContext, policy: SubscriptionPolicy, createConsumer: () => PartitionConsumer) {
    this.#context = context;
    this.#policy = policy;
    this.#createConsumer = createConsumer;
    this.backfill = new Backfill(context);
    this.watcher = new SubscriptionWatcher(context, policy, this);
    this.consumer = createConsumer();
  }

  onAttached(): void {
    this.#finishing ??= this.#finish().finally(() => (this.#finishing = undefined));
  }

  onBlocked(): void {
    this.backfill.hold();
    if (this.watcher.onBlocked()) {
      this.#wasDead = true;
    }
  }

  isRepairing(): boolean {
    return this.backfill.isActive();
  }

  prepare(): Promise<unknown> {
    return this.#policy.refresh();
  }

  isResponsive(): Promise<boolean> {
    const { cluster, options, closing: signal } = this.#context;
    const topic = options.topicName;
    return cluster.ownership
      .owner(topic, signal)
      .then(({ target }) => probeSubscription(cluster, { target, topic, signal }, options.subscription, "loaded"))
      .then(
        (state) => !mayBeBlocked(state),
        // An expired token is no reason to give up a stream that could not be opened again.
        isAccessDenied,
      );
  }

  async ping(signal: AbortSignal): Promise<void> {
    await this.consumer.flush();
    await needsRepairs(this.#context, signal);
  }

  /** If `deleted` aborts within `ms`, leaves the consumer closed. */
  async disconnect(ms: number, deleted?: AbortSignal): Promise<void> {
    const resume = new AbortController();
    const suspended = this.consumer.suspend(resume.signal);
    const limit = timeLimit(Math.max(ms, streamEndDelayMs), this.#context.closing, deleted);
    await untilAborted(limit.signal).then(limit.end);
    const isDeleted = deleted?.aborted === true;
    // A broker never notices that a consumer leaves a blocked subscription for the second time, and then refuses to
    // delete it. A new session waits instead of reconnecting.
    const mayResume = !isDeleted && (await this.isResponsive());
    if (!mayResume) {
      await this.consumer.close();
    }
    resume.abort();
    const isConsumerUnknown = !(await suspended);
    if (isConsumerUnknown) {
      this.#wasDead = true;
    }
    if (!isDeleted && (isConsumerUnknown || !mayResume)) {
      await this.#replaceConsumer();
    }
  }

  async recreate(ms: number): Promise<void> {
    const deletion: Deletion = {};
    this.#deletion = deletion;
    const deleted = new AbortController();
    // The consumer reconnects on time even if the admin API is slow, so that the broker refuses a late request.
    const reconnected = this.isRepairing() || this.disconnect(ms, deleted.signal);
    deletion.outcome = this.#unsubscribe();
    const outcome = await deletion.outcome;
    if (outcome === "deleted") {
      deleted.abort();
    }
    await reconnected;
    await this.#finishing;
    if (outcome === "deleted") {
      await (deletion.backfillResult ?? this.#replaceConsumer());
      reportRenewal(this.#context, deletion.backfillResult ?? this.backfill.unmergedResult());
    } else if (outcome === "rejected") {
      this.#deletion = undefined;
    } else if (this.#context.closing.aborted) {
      await (deletion.backfillResult ?? this.#replaceConsumer());
    } else if (!this.isRepairing()) {
      // The consumer has reconnected, so the subscription still exists. The application can get its messages anyway.
      this.#deletion = undefined;
      this.backfill.deliverAhead(this.watcher.takeMissedMessages());
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.watcher.stop(), this.consumer.close()]);
    // A repair may have created a new consumer in the meantime.
    await Promise.all([this.consumer.close(), this.#finishing]);
    this.backfill.close();
  }

  async #unsubscribe(): Promise<"deleted" | "rejected" | "unknown"> {
    const { admin, options, closing, reportFailure } = this.#context;
    await sleep(streamEndDelayMs, closing);
    try {
      const isDeleted =
        !closing.aborted && (await admin.subscriptions.unsubscribe(options.topicName, options.subscription));
      return isDeleted ? "deleted" : "rejected";
    } catch (error) {
      if (isDanubeError(error) && error.code === "EXCLUSIVE_CONSUMER") {
        return "rejected";
      }
      reportFailure(`recreate subscription ${options.subscription}`, error);
      return "unknown";
    }
  }

  /** Recreates a deleted subscription even during shutdown, or it would miss all messages until the next start. */
  async #replaceConsumer(): Promise<void> {
    const { options, closing, reportFailure } = this.#context;
    await Promise.all([this.consumer.close(), this.#finishing]);
    if (closing.aborted && (await this.#deletion?.outcome) === "rejected") {
      // The subscription still has its messages, so a backfill would only report them as lost.
      this.#deletion = undefined;
    }
    const mayBeDeleted = this.#deletion !== undefined || this.#wasDead;
    if (closing.aborted && !mayBeDeleted) {
      return;
    }
    this.backfill.hold();
    if (mayBeDeleted) {
      const operation = `set the failure policy of subscription ${options.subscription}`;
      await this.#policy.restore().catch((error) => reportFailure(operation, error));
    }
    markOwnerStale(this.#context);
    const limit = closing.aborted ? timeLimit(shutdownTimeoutMs) : undefined;
    this.consumer = this.#createConsumer();
    try {
      await this.consumer.open(limit?.signal ?? closing).finally(limit?.end);
    } catch (error) {
      if (!limit && closing.aborted) {
        return this.#replaceConsumer();
      }
      options.listener.onEvent?.({ type: "failed", error: error as DanubeError });
    }
    await this.#finishing;
  }

  /** Delivers the backfill, if the subscription was dead, and then the deliveries that were held back. */
  async #finish(): Promise<void> {
    const { backfill, watcher } = this;
    const [deletion, wasDead] = [this.#deletion, this.#wasDead];
    this.#wasDead = false;
    if (backfill.isActive() && (deletion || wasDead)) {
      const backfillResult = await backfill.merge(watcher.undelivered, this.#context.closing);
      if (deletion) {
        deletion.backfillResult = backfillResult;
        void deletion.outcome?.then(
          (outcome) => outcome === "unknown" && reportUnconfirmed(this.#context, backfillResult),
        );
        this.#deletion = undefined;
      }
      watcher.onReplaced();
    }
    backfill.end();
  }
}

/** Reports the backlog of a deletion that failed, but that the broker may have performed. */
function reportUnconfirmed({ cluster, options }: RepairContext, { loss }: BackfillResult): void {
  if (loss) {
    const problem = `subscription ${options.subscription} on ${options.topicName} stalled and may have lost messages`;
    const cause = "the broker may have deleted it without confirming";
    cluster.events.warn("MESSAGES_MISSED", `${problem}: ${cause}; ${republishAdvice(loss)}`);
  }
}

/** Reports that a subscription was recreated, which deletes its backlog. */
function reportRenewal({ cluster, options }: RepairContext, { count, loss }: BackfillResult): void {
  const { topicName: topic, subscription, listener } = options;
  const { events } = cluster;
  events.emit({ type: "subscription-repaired", topic, subscription, how: "renewed", late: count });
  if (loss) {
    listener.onEvent?.({ type: "missed", count: loss.count });
    const effect = loss.count > 0 ? `lost at least ${loss.count} message(s)` : "may have lost messages";
    const problem = `subscription ${subscription} on ${topic} stalled, was recreated, and ${effect}`;
    events.warn("MESSAGES_MISSED", `${problem}; ${republishAdvice(loss)}, and upgrade to Danube 0.18 or later`);
  }
}
