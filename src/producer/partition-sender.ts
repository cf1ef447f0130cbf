import { abortable } from "../cluster/abortable.ts";
import type { BrokerCall } from "../cluster/broker-call.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { brokerUrlOf } from "../cluster/connection-pool.ts";
import { judge, type Verdict } from "../cluster/error-table.ts";
import { recover } from "../cluster/recovery.ts";
import { DanubeError, withOutcome } from "../errors.ts";
import { createInFlightWindow } from "../lib/in-flight.ts";
import { nextMicrotask } from "../lib/next-microtask.ts";
import { now } from "../lib/time.ts";
import { maxTimeoutMs } from "../transport/broker-transport.ts";
import type { SendAttemptHook, SentMessage } from "./hooks.ts";
import { isFor, type MessageId, readdressed, release, sizeOf } from "./message.ts";
import type { Order, Resend } from "./options.ts";
import type { MessageSender, QueueEntry } from "./queue-entry.ts";
import type { BrokerProducer, TopicProducer } from "./topic-producer.ts";

export interface PartitionSenderOptions {
  topic: string;
  order: Order;
  resend: Resend;
  maxInFlight: number;
  maxMessageBytes: number;
  onSendAttempt: SendAttemptHook | undefined;
}

/**
 * The messages of one topic (or partition) on their way to its owner: in the order asked for, as many at once as
 * allowed, each until it is acknowledged, refused, or its time is over.
 */
export interface PartitionSender extends MessageSender {
  /** Takes a message. It is settled exactly once, later. */
  add(entry: QueueEntry): void;
  readonly counts: Readonly<SenderCounts>;
}

/** The progress of a sender. */
interface SenderCounts {
  /** Number of messages that it has taken. */
  added: number;
  /** Number of those that are settled. */
  settled: number;
  /** Number of those that the broker has acknowledged or rejected. */
  answered: number;
}

export function createPartitionSender(
  cluster: Cluster,
  topicProducer: TopicProducer,
  options: PartitionSenderOptions,
): PartitionSender {
  const { topic, order, resend, maxInFlight, maxMessageBytes, onSendAttempt } = options;
  const { brokers, events, backoff } = cluster;
  const timeoutMs = Math.min(maxTimeoutMs, cluster.attemptTimeoutMs);
  // Since when messages were given up to a producer that has acknowledged none meanwhile.
  let doubt: { producer: BrokerProducer; since: number } | undefined;
  const counts: SenderCounts = { added: 0, settled: 0, answered: 0 };
  const window = createInFlightWindow<QueueEntry>({ order, maxInFlight, keyOf: (entry) => entry.key, start });

  function createCall(entry: QueueEntry): Pick<BrokerCall<unknown>, "begin" | "cancel"> {
    onSendAttempt?.(describeAttempt(entry));
    return brokers.call(entry);
  }

  function acknowledged(entry: QueueEntry): void {
    doubt = undefined;
    entry.call = undefined;
    entry.open = false;
    counts.settled++;
    counts.answered++;
    // The next message first: its write is then due before the callers of this one go on.
    window.done(entry);
    entry.settle(undefined);
    release(entry.message);
  }

  function failed(entry: QueueEntry, reason: unknown): void {
    entry.call = undefined;
    void deliver(entry, [reason]);
  }

  /** As long as all goes well a message is one call, and nothing is waited for before it. */
  function start(entry: QueueEntry): void {
    const producer = topicProducer.current();
    if (producer && isFor(entry.message, producer.address, producer.codec)) {
      entry.producer = producer;
      const call = createCall(entry);
      // Before it begins: on the way there are functions of the user's, who may give the message up.
      entry.call = call;
      call.begin();
    } else {
      void deliver(entry, []);
    }
  }

  function settle(entry: QueueEntry, error: DanubeError | undefined): void {
    if (!entry.open) {
      return;
    }
    counts.settled++;
    if (!error || error.outcome === "rejected") {
      counts.answered++;
    }
    // What waits behind others must not be kept for them.
    window.remove(entry);
    if (error?.code === "TIMEOUT" && entry.outcome === "unknown") {
      doubted(error);
    }
    entry.settle(error);
    const { call } = entry;
    if (call) {
      entry.call = undefined;
      call.cancel();
      // Not at once: those that are given up together must not begin one after the other.
      nextMicrotask(() => window.done(entry));
    }
  }

  /** Where messages have less time than an attempt may take, none comes to tell that its owner has gone silent. */
  function doubted(error: DanubeError): void {
    const producer = topicProducer.current();
    if (!producer) {
      return;
    }
    if (doubt?.producer !== producer) {
      doubt = { producer, since: now() };
    } else if (now() - doubt.since >= timeoutMs) {
      doubt = undefined;
      topicProducer.lost(producer, error);
    }
  }

  /** Sends a message until it is settled, by whatever there is to recover from. `tried`: the failure of an attempt that was made already. */
  async function deliver(entry: QueueEntry, tried: unknown[]): Promise<void> {
    const over = cluster.outages.trying(entry.limitMs);
    await send(entry, tried).then(
      () => settle(entry, undefined),
      (error: DanubeError) => settle(entry, withOutcome(error, entry.outcome)),
    );
    over();
    window.done(entry);
  }

  function send(entry: QueueEntry, tried: unknown[]): Promise<void> {
    async function sendOnce(): Promise<void> {
      if (tried.length > 0) {
        throw tried.pop();
      }
      entry.producer = undefined;
      const producer = await topicProducer.get(entry.signal);
      entry.message = readdressed(entry.message, producer.address, producer.codec);
      // The owner's name is part of the message, so a move can make it larger.
      const size = sizeOf(entry.message);
      if (size > maxMessageBytes) {
        throw tooLarge(size, maxMessageBytes);
      }
      entry.producer = producer;
      entry.before = entry.outcome;
      await abortable(entry.signal, (resolve, reject) => {
        entry.told = { acknowledged: resolve, failed: (_, reason) => reject(reason) };
        return createCall(entry);
      });
      doubt = undefined;
    }

    return recover(sendOnce, {
      backoff,
      events,
      topic,
      signal: entry.signal,
      judge: async (reason) => {
        const { producer } = entry;
        if (!producer) {
          // Failures on the way to the producer were judged, and recovered from, there.
          return judge("CreateProducer", reason, topic);
        }
        const verdict = judge("SendMessage", reason, topic);
        note(entry, verdict.error);
        const decided = await decide(verdict, producer, entry.signal);
        // Of words that are new to us it is not known what they say of the message.
        const doubtful = verdict.action === "ask" && decided.action === "locate";
        return resend === "never" && (doubtful || entry.outcome === "unknown")
          ? giveUp(decided, entry, producer)
          : decided;
      },
      forget: (error) => entry.producer && topicProducer.lost(entry.producer, error),
    });
  }

  /** The end of this message; the next one goes by what was learnt from it. */
  function giveUp({ error, action }: Verdict, entry: QueueEntry, producer: BrokerProducer): Verdict {
    entry.outcome = "unknown";
    if (action === "locate") {
      topicProducer.lost(producer, error);
    }
    return { error: action === "fail" ? error : asUnknown(error), action: "fail" };
  }

  /** Answers "ask": words that no row knows are judged by whether the broker still knows the producer. */
  async function decide(verdict: Verdict, producer: BrokerProducer, signal: AbortSignal): Promise<Verdict> {
    if (verdict.action !== "ask") {
      return verdict;
    }
    try {
      return { error: verdict.error, action: (await topicProducer.alive(producer, signal)) ? "fail" : "locate" };
    } catch {
      return { error: verdict.error, action: "locate" };
    }
  }

  function add(entry: QueueEntry): void {
    counts.added++;
    window.add(entry);
  }

  return { add, counts, drop: settle, trouble: topicProducer.trouble, timeoutMs, acknowledged, failed };
}

function describeAttempt({ result, target, message }: QueueEntry): SentMessage {
  const { topic, partition } = result as MessageId;
  const { payloadLength: size, attributes } = message.fields;
  return { topic, partition, url: brokerUrlOf(target), size, attributes };
}

/** What is known about a message only ever gets less certain: one attempt of unknown outcome stays one. */
function note(entry: QueueEntry, error: DanubeError): void {
  const { before } = entry;
  entry.failure = error;
  entry.outcome = before === "unknown" ? "unknown" : (error.outcome ?? before);
}

export function tooLarge(size: number, limit: number): DanubeError {
  const message = `the encoded message has ${size} bytes, and the limit is ${limit} (with attributes, key and names)`;
  return new DanubeError("MESSAGE_TOO_LARGE", message, { outcome: "not-sent" });
}

/** What the caller is told of a message that may have been accepted and is not sent again. */
function asUnknown(error: DanubeError): DanubeError {
  const message = `${error.message}; the message may have been accepted, and is not sent again`;
  return new DanubeError("UNAVAILABLE", message, { cause: error, outcome: "unknown" });
}
