import { type ElectionWatch, electionWatchOf } from "../../admin/election-watch-key.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { hasLoaded } from "../../cluster/operations/log-queries.ts";
import type { Owner } from "../../cluster/routing/ownership.ts";
import { DanubeError, isDanubeError } from "../../errors.ts";
import { noLongerNeeded, untilAborted } from "../../lib/abort.ts";
import { type SingleFlight, singleFlight } from "../../lib/single-flight.ts";
import { now } from "../../lib/time.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { sleep, sleepUnref } from "../../lib/timers.ts";
import { markOwnerStale, needsRepairs, type RepairContext } from "./context.ts";

const operation = "move the topic to recover missed messages";
const pollMs = 2_000;
const minMoveIntervalMs = 60_000;
/** Outlasts the wait for the failure of one broker, so that only an unusual delay is reported. */
const overdueMs = 120_000;
/** How long an unload may take. A broker first uploads the topic's log, at 16 MB per second or more. */
const ownerTimeoutMs = 60_000;

/** Postponed moves become due together, and a topic's subscriptions need only one. */
const unloadsByCluster = new WeakMap<Cluster, SingleFlight<string, void>>();

/**
 * Moves a topic to another broker. Danube 0.16 and earlier skip messages for a lagging consumer, but with shared storage
 * the next owner delivers them. The move can wait, because the subscription's cursor stays before the first of them.
 */
export class TopicMover {
  readonly #context: RepairContext;
  readonly #elections: ElectionWatch;
  /** Number of messages that the pending move would recover. */
  #missed = 0;
  #isPending = false;
  #unloadedAt = Number.NEGATIVE_INFINITY;
  /** Aborted, and then replaced, whenever the consumer attaches. */
  #attached = new AbortController();

  constructor(context: RepairContext) {
    this.#context = context;
    this.#elections = electionWatchOf(context.admin);
  }

  /** Polls until the consumer closes, so that a move knows what has happened before it. Never rejects. */
  async watchBrokers(): Promise<void> {
    const { closing } = this.#context;
    try {
      const mayMove = await needsRepairs(this.#context, closing);
      while (mayMove && !closing.aborted) {
        await this.#elections.poll(closing);
        await sleepUnref(pollMs, closing);
      }
    } catch {
      // A move polls too, and reports the failure.
    }
  }

  onAttached(): void {
    this.#attached.abort(noLongerNeeded);
    this.#attached = new AbortController();
  }

  /** `count` is negative if messages have arrived after all, as after a move by an operator or another process. */
  onMissed({ count, isGap }: { count: number; isGap?: true }): void {
    if (this.#isPending) {
      this.#missed += count;
    } else if (isGap && now() - this.#unloadedAt >= minMoveIntervalMs) {
      this.#missed = count;
      this.#isPending = true;
      void this.#moveWithRetries().finally(() => (this.#isPending = false));
    }
  }

  #isNeeded(): boolean {
    return this.#missed > 0 && !this.#context.closing.aborted;
  }

  /** Retries, because a broker can fail between the last poll and the unload, and no further gap may follow. */
  async #moveWithRetries(): Promise<void> {
    const { closing, reportFailure } = this.#context;
    while (this.#isNeeded()) {
      try {
        return await this.#move();
      } catch (error) {
        if (!closing.aborted) {
          reportFailure(operation, error);
        }
        if (isDanubeError(error) && !error.retryable) {
          return;
        }
        await sleep(minMoveIntervalMs, closing);
      }
    }
  }

  async #move(): Promise<void> {
    const { cluster, options, closing } = this.#context;
    const { topicName: topic, subscription } = options;
    if (!(await needsRepairs(this.#context, closing))) {
      return;
    }
    await this.#waitUntilSafe();
    markOwnerStale(this.#context);
    const previous = await cluster.ownership.owner(topic, closing);
    // The wait may have been caused by an upgrade.
    if ((await needsRepairs(this.#context, closing)) && this.#isNeeded()) {
      await this.#unload();
      await this.#waitForNewOwner(previous);
      cluster.events.emit({ type: "subscription-repaired", topic, subscription, how: "moved", late: 0 });
    }
  }

  /** Also ends if the move is no longer needed. */
  async #waitUntilSafe(): Promise<void> {
    const { closing, reportFailure } = this.#context;
    for (let reportAt = now() + overdueMs; this.#isNeeded(); await sleep(pollMs, closing)) {
      const risk = await this.#elections.findUnloadRisk(closing);
      if (risk === undefined) {
        return;
      }
      if (now() >= reportAt) {
        reportAt = now() + overdueMs;
        reportFailure(operation, `the move is still postponed, because ${risk}`);
      }
    }
  }

  #unload(): Promise<void> {
    const { cluster, admin, options } = this.#context;
    const shareUnload = unloadsByCluster.get(cluster) ?? singleFlight();
    unloadsByCluster.set(cluster, shareUnload);
    this.#unloadedAt = now();
    return shareUnload(options.topicName, () => admin.topics.unload(options.topicName));
  }

  /** A broker confirms an unload before it starts, and the leader may never assign the topic again. */
  async #waitForNewOwner(previous: Owner): Promise<void> {
    const limit = timeLimit(ownerTimeoutMs, this.#context.closing);
    try {
      while (!limit.signal.aborted) {
        const attached = this.#attached.signal;
        if (await this.#hasNewOwner(previous, limit.signal).catch(() => false)) {
          return;
        }
        const pause = timeLimit(pollMs, limit.signal, attached);
        await untilAborted(pause.signal).then(pause.end);
      }
    } finally {
      limit.end();
    }
    const problem = `no other broker has taken over the topic within ${ownerTimeoutMs / 1000} s of its unload`;
    const fix = 'see "Topics without an owner" in docs/known-issues.md';
    throw new DanubeError("UNAVAILABLE", `${problem}; ${fix}`, { retryable: false });
  }

  async #hasNewOwner({ topic, brokerUrl }: Owner, signal: AbortSignal): Promise<boolean> {
    const { ownership, brokers, attemptTimeoutMs: timeoutMs } = this.#context.cluster;
    const owner = await ownership.owner(topic, signal);
    // The lookup of a topic without an owner can name the owner of a similar name.
    return (
      owner.brokerUrl !== brokerUrl &&
      hasLoaded((rpc, request) => brokers.unary(owner.target, rpc, request, { timeoutMs, signal }), topic)
    );
  }
}
