import {
  type Condition,
  type ConditionSource,
  type StallMonitor,
  sampleIntervalMs,
} from "../../cluster/health/stall-monitor.ts";
import type { DanubeError } from "../../errors.ts";
import { now } from "../../lib/time.ts";
import type { MessageId } from "../message.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import type { PartitionSender } from "../pipeline/partition-sender.ts";
import type { QueueEntry } from "../pipeline/queue-entry.ts";
import type { SendQueue } from "../pipeline/send-queue.ts";
import type { SendStalls } from "./send-stalls.ts";

/** Window over which queue growth is measured. Growth is reported only if a message has waited for `longWaitMs`. */
const growthWindowMs = 15_000;
const longWaitMs = 2_000;
/** Minimum queue growth factor to report. Smaller changes also occur when an application limits its concurrency. */
const minGrowth = 1.2;
/** After this time without a response, a slow link no longer explains why nothing has been acknowledged. */
const maxUnresponsiveMs = 10_000;

/**
 * The sampled state of one partition. Durations are derived from the number of samples rather than from the clock, so
 * that a suspended process does not appear stalled.
 */
interface PartitionProgress {
  readonly sender: PartitionSender;
  responses: number;
  /** How long the partition has had pending messages without a response, excluding time spent on a slow link. */
  unresponsiveMs: number;
  /** The time spent on a slow link since the last response. */
  delayedMs: number;
}

/** Samples the queue of one producer, and reports its waiting and settled messages to {@link SendStalls}. */
export class SendProgress implements ConditionSource {
  readonly #monitor: StallMonitor;
  readonly #sendStalls: SendStalls;
  readonly #options: Pick<ResolvedProducerOptions, "topic">;
  readonly #queue: SendQueue;
  readonly #partitions: PartitionProgress[];
  #isWatched = false;
  #isPaced = false;
  /** Recent queue length samples. Reset when the queue empties, the broker stops responding, or `ready()` is called. */
  #lengths: number[] = [];
  #isGrowing = false;

  constructor(
    monitor: StallMonitor,
    sendStalls: SendStalls,
    options: Pick<ResolvedProducerOptions, "topic">,
    queue: SendQueue,
    senders: readonly PartitionSender[],
  ) {
    this.#monitor = monitor;
    this.#sendStalls = sendStalls;
    this.#options = options;
    this.#queue = queue;
    this.#partitions = senders.map((sender) => ({ sender, responses: 0, unresponsiveMs: 0, delayedMs: 0 }));
  }

  onSend(): void {
    if (!this.#isWatched) {
      this.#isWatched = true;
      this.#monitor.watch(this);
    }
  }

  /** Records a `ready()` call. A long queue is expected with backpressure, so queue growth is not reported. */
  onPaced(): void {
    this.#isPaced = true;
  }

  onSettled(entry: QueueEntry, error: DanubeError | undefined): void {
    if (!error) {
      this.#sendStalls.onResponse(entry.sender.destination);
    } else if (error.outcome !== "not-sent" || !entry.isDelayed()) {
      this.#onFailure(entry, error);
    }
  }

  #onFailure({ sender, deadline, limitMs, failure, result }: QueueEntry, error: DanubeError): void {
    const partition = this.#partitions[(result as MessageId).partition ?? 0] as PartitionProgress;
    // The message may have spent most of its time behind others that were acknowledged.
    const waitedMs = Math.min(now() - (deadline - limitMs), partition.unresponsiveMs + sampleIntervalMs);
    this.#sendStalls.onFailure(sender.destination, waitedMs, error, sender.currentError() ?? failure);
  }

  close(): void {
    this.#monitor.unwatch(this);
  }

  sample(): boolean {
    const oldest = this.#queue.oldestBySender();
    for (const partition of this.#partitions) {
      this.#samplePartition(partition, oldest.get(partition.sender));
    }
    // Growth caused by an unresponsive partition is not a throughput problem.
    const isResponsive = this.#partitions.every(({ unresponsiveMs }) => unresponsiveMs < longWaitMs);
    const length = this.#length();
    this.#sampleGrowth(length, isResponsive);
    this.#isWatched = length > 0;
    return this.#isWatched;
  }

  conditions(): Condition[] {
    const { topic } = this.#options;
    // A producer reconnects only while it has messages.
    const waiting = this.#partitions.flatMap(({ sender }): Condition[] => {
      const error = pendingCount(sender) > 0 && sender.currentError();
      const problem = `messages are waiting for the broker of ${sender.destination.name}`;
      return error ? [{ level: "unready", topic, message: `${problem}: ${error.message}` }] : [];
    });
    return this.#isGrowing
      ? [...waiting, { code: "SEND_QUEUE_GROWING", level: "degraded", topic, message: this.#describeGrowth() }]
      : waiting;
  }

  #samplePartition(partition: PartitionProgress, oldest: QueueEntry | undefined): void {
    const { sender } = partition;
    const { responses } = sender.counts;
    if (responses > partition.responses || pendingCount(sender) === 0) {
      partition.unresponsiveMs = 0;
      partition.delayedMs = 0;
    } else if (oldest?.isDelayed()) {
      partition.delayedMs += sampleIntervalMs;
    } else {
      partition.unresponsiveMs += sampleIntervalMs;
      const { unresponsiveMs, delayedMs } = partition;
      const waitedMs = unresponsiveMs >= maxUnresponsiveMs ? unresponsiveMs + delayedMs : unresponsiveMs;
      this.#sendStalls.onWaiting(sender.destination, waitedMs, sender.currentError());
    }
    partition.responses = responses;
  }

  #length(): number {
    return this.#partitions.reduce((sum, { sender }) => sum + pendingCount(sender), 0);
  }

  #sampleGrowth(length: number, isResponsive: boolean): void {
    const isLate = this.#queue.oldestAgeMs() >= longWaitMs;
    if (length === 0 || !isResponsive || this.#isPaced) {
      this.#lengths = [];
    } else {
      this.#lengths = [...this.#lengths.slice(-growthWindowMs / sampleIntervalMs), length];
    }
    // Compare the peak lengths in the two halves of the sampling window, so that short bursts are not reported.
    const half = Math.ceil(this.#lengths.length / 2);
    const hasGrown =
      this.#lengths.length > growthWindowMs / sampleIntervalMs &&
      Math.max(...this.#lengths.slice(half)) > minGrowth * Math.max(...this.#lengths.slice(0, half));
    // Keep reporting the growth while messages are late, even if timeouts have capped the queue length.
    this.#isGrowing = isLate && (this.#isGrowing || hasGrown);
    this.#isPaced = false;
  }

  #describeGrowth(): string {
    const { topic } = this.#options;
    const waitSeconds = Math.round(this.#queue.oldestAgeMs() / 1_000);
    return `send queue for ${topic} keeps growing (${this.#length()} messages, oldest ${waitSeconds} s); ${this.#queue.advice()}`;
  }
}

function pendingCount({ counts }: PartitionSender): number {
  return counts.added - counts.settled;
}
