import type { ClientContext } from "../../context.ts";
import type { Deadlines } from "../../lib/deadlines.ts";
import { SendProgress } from "../diagnostics/send-progress.ts";
import type { SendStalls } from "../diagnostics/send-stalls.ts";
import type { SendAttemptHook } from "../hooks.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import type { TopicProducer } from "../setup/registration.ts";
import { createPartitionSender, type PartitionSender } from "./partition-sender.ts";
import type { QueueEntry, SettlementListener } from "./queue-entry.ts";
import { createQueueLimit, type QueueLimit } from "./queue-limit.ts";
import { createSendQueue, type SendQueue } from "./send-queue.ts";

/** The send dependencies shared by all producers of a client. */
export interface SendContext extends ClientContext {
  /** Tracks the message deadlines of all producers with a single timer. */
  readonly deadlines: Deadlines<QueueEntry>;
  readonly sendStalls: SendStalls;
  readonly onSendAttempt: SendAttemptHook | undefined;
}

/** A producer's queue and senders. Created on first use, because many producers never send. */
export interface SendPipeline {
  readonly limit: QueueLimit;
  readonly queue: SendQueue;
  /** Indexed by partition. */
  readonly senders: readonly PartitionSender[];
  readonly progress: SendProgress;
}

export function createSendPipeline(
  { cluster, options: { maxMessageBytes }, deadlines, sendStalls, onSendAttempt }: SendContext,
  options: ResolvedProducerOptions,
  topicProducers: readonly TopicProducer[],
): SendPipeline {
  const { order, resend, maxInFlight, maxQueuedMessages: maxMessages, maxQueuedBytes: maxBytes } = options;
  // Limit the expected wait as well as the queue size. With a slow broker, messages in a full queue would time out.
  const wouldBeLate = (messages: number, bytes: number): boolean => queue.wouldBeLate(messages, bytes);
  const limit: QueueLimit = createQueueLimit({ maxMessages, maxBytes, maxMessageBytes, wouldBeLate });
  const { topic, failoverHoldMs, subscriptions, admin } = options;
  const senders: PartitionSender[] = topicProducers.map((topicProducer) => {
    const destination = { name: topicProducer.topic, topic };
    const senderOptions = { destination, order, resend, maxInFlight, maxMessageBytes, onSendAttempt };
    return createPartitionSender(cluster, topicProducer, { ...senderOptions, failoverHoldMs, subscriptions, admin });
  });
  const onSettled: SettlementListener["settled"] = (entry, error) => progress.onSettled(entry, error);
  const queue = createSendQueue(options, senders, limit, deadlines, cluster.events.tally, onSettled);
  const progress: SendProgress = new SendProgress(cluster.stalls, sendStalls, options, queue, senders);
  return { limit, queue, senders, progress };
}
