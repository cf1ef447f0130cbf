import type { Cluster } from "../../cluster/cluster.ts";
import { abortable } from "../../cluster/connections/abortable-call.ts";
import type { BrokerCall } from "../../cluster/connections/broker-call.ts";
import { brokerUrlOf } from "../../cluster/connections/connection-pool.ts";
import { judge, type Verdict } from "../../cluster/errors/error-table.ts";
import { recover } from "../../cluster/errors/recovery.ts";
import type { Failover } from "../../cluster/routing/failovers.ts";
import { DanubeError, withOutcome } from "../../errors.ts";
import { nextMicrotask } from "../../lib/event-loop.ts";
import { createInFlightWindow } from "../../lib/in-flight.ts";
import { now } from "../../lib/time.ts";
import { maxTimeoutMs } from "../../transport/broker-transport.ts";
import type { Destination } from "../diagnostics/send-stalls.ts";
import type { SendAttemptHook, SentMessage } from "../hooks.ts";
import { isFor, type MessageId, readdressed, release, sizeOf } from "../message.ts";
import type { Order, Resend } from "../options.ts";
import type { BrokerProducer, TopicProducer } from "../setup/registration.ts";
import { FailoverHold } from "./failover-hold.ts";
import type { MessageSender, QueueEntry } from "./queue-entry.ts";

export interface PartitionSenderOptions {
  destination: Destination;
  order: Order;
  resend: Resend;
  maxInFlight: number;
  failoverHoldMs: number;
  maxMessageBytes: number;
  onSendAttempt: SendAttemptHook | undefined;
}

/**
 * Sends the messages of one topic or partition to its owner, within the ordering and concurrency limits. Retries each
 * message until it is acknowledged, is rejected, or times out.
 */
export interface PartitionSender extends MessageSender {
  /** Queues a message. It is settled asynchronously, exactly once. */
  add(entry: QueueEntry): void;
  /** Announces that pending messages will be failed in `timeoutMs`, so that a failover hold ends in time. */
  closeWithin(timeoutMs: number): void;
  readonly counts: Readonly<SenderCounts>;
}

/** Counters that track the progress of a sender. */
interface SenderCounts {
  /** Number of messages added. */
  added: number;
  /** Number of messages settled. */
  settled: number;
  /** Number of messages that the broker has acknowledged, or rejected for good. */
  answered: number;
}

export function createPartitionSender(
  cluster: Cluster,
  topicProducer: TopicProducer,
  options: PartitionSenderOptions,
): PartitionSender {
  const { destination, order, resend, maxInFlight, failoverHoldMs, maxMessageBytes, onSendAttempt } = options;
  const topic = destination.name;
  const { brokers, events, backoff } = cluster;
  const timeoutMs = Math.min(maxTimeoutMs, cluster.attemptTimeoutMs);
  // The producer whose in-flight messages are timing out, and the time of the first timeout. Reset on acknowledgment.
  let doubt: { producer: BrokerProducer; since: number } | undefined;
  const counts: SenderCounts = { added: 0, settled: 0, answered: 0 };
  const window = createInFlightWindow<QueueEntry>({ order, maxInFlight, keyOf: (entry) => entry.key, start });
  const latency = new SendLatency();
  let closeAt = Number.POSITIVE_INFINITY;
  let failover: Failover | undefined;
  let hold: FailoverHold | undefined;

  /** Returns the hold that follows the latest failover, until it is over. */
  function currentHold(): FailoverHold | undefined {
    const latest = topicProducer.failover();
    if (latest && latest !== failover) {
      failover = latest;
      // With `order: "key"`, all messages may have the same key.
      const concurrency = order === "none" ? maxInFlight : 1;
      const roundTripMs = () => latency.averageMs;
      hold = new FailoverHold(latest, { failoverHoldMs, concurrency, roundTripMs, closeAt: () => closeAt });
      hold.protectAll(hold.isOver() ? [] : window.waiting());
    }
    if (hold?.isOver()) {
      hold = undefined;
    }
    return hold;
  }

  function createCall(entry: QueueEntry): Pick<BrokerCall<unknown>, "begin" | "cancel"> {
    onSendAttempt?.(describeAttempt(entry));
    return brokers.call(entry);
  }

  function acknowledged(entry: QueueEntry): void {
    doubt = undefined;
    latency.onAcknowledged(entry);
    entry.call = undefined;
    entry.open = false;
    counts.settled++;
    counts.answered++;
    // Start the next message first, so that its write is scheduled before this message's callers resume.
    window.done(entry);
    entry.settle(undefined);
    release(entry.message);
  }

  function failed(entry: QueueEntry, reason: unknown): void {
    latency.onFailed(entry);
    entry.call = undefined;
    void deliver(entry, [reason]);
  }

  /** Starts sending a message. If the producer is known, the call starts synchronously and bypasses the retry loop. */
  function start(entry: QueueEntry): void {
    const producer = topicProducer.current();
    if (producer && isFor(entry.message, producer.address, producer.codec) && !currentHold()) {
      entry.producer = producer;
      latency.onStart(entry);
      const call = createCall(entry);
      // Assign before `begin()`, which runs user callbacks that may cancel the message.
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
    if (!error || (error.outcome === "rejected" && !error.retryable)) {
      counts.answered++;
    }
    // Remove the entry now, so that it is not retained until the messages ahead of it complete.
    window.remove(entry);
    if (error?.code === "TIMEOUT" && entry.outcome === "unknown") {
      doubted(error);
    }
    entry.settle(error);
    const { call } = entry;
    if (call) {
      latency.onFailed(entry);
      entry.call = undefined;
      call.cancel();
      // Free the slot later, so that canceling several messages at once does not start sending the next canceled one.
      nextMicrotask(() => window.done(entry));
    }
  }

  /**
   * Invalidates the producer if its messages keep timing out. This detects an unresponsive broker when the message
   * timeout is shorter than the attempt timeout.
   */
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

  /** Sends a message, retrying until it is settled. `tried` contains the error of a failed first attempt, if any. */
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
      const producer = await producerAfterHold(entry);
      entry.message = readdressed(entry.message, producer.address, producer.codec);
      // The encoded message contains the owner's URL, so it can grow when the topic moves.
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
          // Creating the producer failed. That step performs its own retries.
          return judge("CreateProducer", reason, topic);
        }
        const verdict = judge("SendMessage", reason, topic);
        note(entry, verdict.error);
        const decided = await decide(verdict, producer, entry.signal);
        // An unrecognized broker error does not show whether the message was accepted.
        const doubtful = verdict.action === "ask" && decided.action === "locate";
        return resend === "never" && (doubtful || entry.outcome === "unknown")
          ? giveUp(decided, entry, producer)
          : decided;
      },
      forget: (error) => entry.producer && topicProducer.lost(entry.producer, error),
    });
  }

  /** Returns the producer, once the message is no longer held. Another failover may happen during the hold. */
  async function producerAfterHold(entry: QueueEntry): Promise<BrokerProducer> {
    for (;;) {
      const producer = await topicProducer.get(entry.signal);
      const held = currentHold();
      if (held) {
        await held.wait(entry);
      }
      if (!held || !entry.open || topicProducer.current() === producer) {
        return producer;
      }
    }
  }

  /** Fails the message without a retry. If the topic may have moved, also invalidates the cached owner. */
  function giveUp({ error, action }: Verdict, entry: QueueEntry, producer: BrokerProducer): Verdict {
    entry.outcome = "unknown";
    if (action === "locate") {
      topicProducer.lost(producer, error);
    }
    return { error: action === "fail" ? error : asUnknown(error), action: "fail" };
  }

  /** Classifies an unrecognized error (the "ask" action) by checking whether the broker still knows the producer. */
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
    if (entry.waitsIn) {
      currentHold()?.protect(entry, counts.added - counts.settled - 1);
    }
  }

  function closeWithin(ms: number): void {
    closeAt = Math.min(closeAt, now() + ms);
    currentHold()?.protectAll(window.waiting());
  }

  return {
    destination,
    add,
    closeWithin,
    counts,
    drop: settle,
    trouble: () => topicProducer.trouble(),
    tokenFailure: () => cluster.tokenOutage()?.error,
    timeoutMs,
    acknowledged,
    failed,
  };
}

function describeAttempt({ result, target, message }: QueueEntry): SentMessage {
  const { topic, partition } = result as MessageId;
  const { payloadLength: size, attributes } = message.fields;
  return { topic, partition, url: brokerUrlOf(target), size, attributes };
}

/** Records a failure. Once an attempt has an unknown outcome, the message's outcome stays unknown. */
function note(entry: QueueEntry, error: DanubeError): void {
  const { before } = entry;
  entry.failure = error;
  entry.outcome = before === "unknown" ? "unknown" : (error.outcome ?? before);
}

export function tooLarge(size: number, limit: number): DanubeError {
  const message = `encoded message size ${size} exceeds the limit of ${limit} bytes (the size includes the attributes, key and other metadata)`;
  return new DanubeError("MESSAGE_TOO_LARGE", message, { outcome: "not-sent" });
}

/** Creates the error for a message that may have been accepted and is not retried. */
function asUnknown(error: DanubeError): DanubeError {
  const message = `${error.message}; the message may have been accepted and was not retried`;
  return new DanubeError("UNAVAILABLE", message, { cause: error, outcome: "unknown" });
}

/** The weight of a new sample in the moving average, as in TCP's estimate of the round-trip time. */
const weight = 1 / 8;

/** Estimates how long a successful send attempt takes. Times one attempt at a time, so most messages cost nothing. */
class SendLatency {
  #averageMs: number | undefined;
  #timed: object | undefined;
  #startedAt = 0;

  get averageMs(): number | undefined {
    return this.#averageMs;
  }

  onStart(message: object): void {
    if (!this.#timed) {
      this.#timed = message;
      this.#startedAt = now();
    }
  }

  onAcknowledged(message: object): void {
    if (this.#timed === message) {
      const ms = now() - this.#startedAt;
      this.#averageMs = weight * ms + (1 - weight) * (this.#averageMs ?? ms);
      this.#timed = undefined;
    }
  }

  onFailed(message: object): void {
    if (this.#timed === message) {
      this.#timed = undefined;
    }
  }
}
