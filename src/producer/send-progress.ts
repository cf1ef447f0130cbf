import {
  type ProgressSource,
  type StallMonitor,
  type StallReport,
  sampleMs,
  stalledAfterMs,
} from "../cluster/stall-monitor.ts";
import type { ResolvedProducerOptions } from "./options.ts";
import type { PartitionSender } from "./partition-sender.ts";
import type { SendQueue } from "./send-queue.ts";
import { backlogAdvice } from "./send-timeout.ts";

/** How long a stalled partition is still reported after it becomes idle. An idle partition cannot show recovery. */
const forgetAfterMs = 10_000;
/** Window over which queue growth is measured. Growth is reported only if a message has waited for `longWaitMs`. */
const growthMs = 15_000;
const longWaitMs = 2_000;
/** Minimum queue growth factor to report. Smaller changes also occur when an application limits its concurrency. */
const minGrowth = 1.2;

/**
 * The sampled state of one partition. Durations are derived from the number of samples rather than from the clock, so
 * that a suspended process does not appear stalled.
 */
interface PartitionProgress {
  readonly name: string;
  readonly sender: PartitionSender;
  added: number;
  answered: number;
  /** How long the partition has had pending messages without a response, excluding time spent on a slow link. */
  unansweredMs: number;
  /** How long the partition has had no messages. */
  idleMs: number;
}

/** Detects producer stalls by periodically sampling counters, which adds no per-message overhead. */
export class SendProgress implements ProgressSource {
  readonly #monitor: StallMonitor;
  readonly #options: Pick<ResolvedProducerOptions, "topic" | "order">;
  readonly #queue: SendQueue;
  readonly #partitions: PartitionProgress[];
  #isWatched = false;
  #isPaced = false;
  /** Recent queue length samples. Reset when the queue empties, the broker stops responding, or `ready()` is called. */
  #lengths: number[] = [];
  #isGrowing = false;

  constructor(
    monitor: StallMonitor,
    options: Pick<ResolvedProducerOptions, "topic" | "order">,
    queue: SendQueue,
    senders: readonly { name: string; sender: PartitionSender }[],
  ) {
    this.#monitor = monitor;
    this.#options = options;
    this.#queue = queue;
    this.#partitions = senders.map((one) => ({ ...one, added: 0, answered: 0, unansweredMs: 0, idleMs: 0 }));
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

  close(): void {
    this.#monitor.unwatch(this);
  }

  sample(): boolean {
    for (const partition of this.#partitions) {
      samplePartition(partition, this.#queue);
    }
    // Growth caused by an unresponsive partition is not a throughput problem.
    const isAnswered = this.#partitions.every(({ unansweredMs }) => unansweredMs < longWaitMs);
    const length = this.#length();
    this.#sampleGrowth(length, isAnswered);
    this.#isWatched = length > 0 || this.#partitions.some(({ unansweredMs }) => unansweredMs > 0);
    return this.#isWatched;
  }

  stalls(): StallReport[] {
    const { topic } = this.#options;
    const stalled = this.#partitions.filter(
      ({ sender, answered, unansweredMs }) => unansweredMs >= stalledAfterMs && sender.counts.answered === answered,
    );
    if (stalled.length > 0) {
      return [{ code: "SEND_STALLED", level: "unready", topic, message: describeStalled(stalled) }];
    }
    return this.#isGrowing
      ? [{ code: "SEND_QUEUE_GROWING", level: "degraded", topic, message: this.#describeGrowth() }]
      : [];
  }

  #length(): number {
    return this.#partitions.reduce((sum, { sender: { counts } }) => sum + counts.added - counts.settled, 0);
  }

  #sampleGrowth(length: number, isAnswered: boolean): void {
    const isLate = this.#queue.oldestAgeMs() >= longWaitMs;
    if (length === 0 || !isAnswered || this.#isPaced) {
      this.#lengths = [];
    } else {
      this.#lengths = [...this.#lengths.slice(-growthMs / sampleMs), length];
    }
    // Compare the peak lengths in the two halves of the sampling window, so that short bursts are not reported.
    const half = Math.ceil(this.#lengths.length / 2);
    const hasGrown =
      this.#lengths.length > growthMs / sampleMs &&
      Math.max(...this.#lengths.slice(half)) > minGrowth * Math.max(...this.#lengths.slice(0, half));
    // Keep reporting the growth while messages are late, even if timeouts have capped the queue length.
    this.#isGrowing = isLate && (this.#isGrowing || hasGrown);
    this.#isPaced = false;
  }

  #describeGrowth(): string {
    const { topic, order } = this.#options;
    const waitSeconds = Math.round(this.#queue.oldestAgeMs() / 1_000);
    return `send queue for ${topic} keeps growing (${this.#length()} messages, oldest ${waitSeconds} s); ${backlogAdvice(order)}`;
  }
}

function samplePartition(partition: PartitionProgress, queue: SendQueue): void {
  const { added, settled, answered } = partition.sender.counts;
  partition.idleMs = added > settled || added > partition.added ? 0 : partition.idleMs + sampleMs;
  if (answered > partition.answered || partition.idleMs >= forgetAfterMs) {
    partition.unansweredMs = 0;
  } else if (partition.idleMs === 0 && !queue.isDelayed(partition.sender)) {
    partition.unansweredMs += sampleMs;
  }
  partition.added = added;
  partition.answered = answered;
}

function describeStalled(stalled: readonly PartitionProgress[]): string {
  const names = stalled.map(({ name }) => name).join(", ");
  const seconds = Math.max(...stalled.map(({ unansweredMs }) => unansweredMs)) / 1_000;
  const problem = `no message to ${names} was acknowledged for ${seconds} s`;
  const tokenFailure = stalled[0]?.sender.tokenFailure();
  if (tokenFailure) {
    return `${problem} (${tokenFailure.message}); check the token service`;
  }
  const trouble = stalled.map(({ sender }) => sender.trouble()).find(Boolean);
  const fix =
    'check that the broker is running; if it is, a subscription may be blocking the topic (a known issue after a failover on Danube 0.15 and earlier), so pass "admin" to subscribe() or delete the subscription';
  return `${problem} (${trouble?.message ?? "no response from the broker"}); ${fix}`;
}
