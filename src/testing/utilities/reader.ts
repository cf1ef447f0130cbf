import { type ConnectOptions, resolveOptions } from "../../client/options.ts";
import { createCluster } from "../../cluster/cluster.ts";
import { findLayout } from "../../cluster/operations/find-layout.ts";
import { runWithTimeout } from "../../cluster/operations/operation-timeout.ts";
import { brokerTopicName } from "../../cluster/topics/partition-layout.ts";
import { createPartitionConsumer } from "../../consumer/partition/partition-consumer.ts";
import { DanubeError, isDanubeError, topicNotFound } from "../../errors.ts";
import { withArgumentChecks } from "../../lib/arguments.ts";
import { checkOptions } from "../../lib/check.ts";
import { createKeyedLock } from "../../lib/keyed-lock.ts";
import { clearTimeout, setTimeout } from "../../lib/time.ts";
import { waitFor } from "../../lib/timeout.ts";
import { maxTimerMs } from "../../lib/timers.ts";
import { selectTransport, type TransportTable } from "../../transport/select-transport.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";
import { withMessageToJson } from "../lib/message-json.ts";

/** Timeout for each step of closing a reader: flushing the acknowledgements and ending the stream. */
const closeTimeoutMs = 1_000;

/** A message received by a {@link Reader}. */
export interface ReadMessage {
  /** The raw payload bytes. */
  payload: Uint8Array;
  /** The payload decoded as UTF-8. */
  text: string;
  /** The message attributes. */
  attributes: Record<string, string>;
  /** The routing key, if any. */
  key: string | undefined;
  /** Name of the producer that sent the message. */
  producer: string;
  /** Publish time according to the producer's clock, in milliseconds since the Unix epoch. */
  publishTime: bigint;
  /** Offset of the message in the topic. Meaningful only on reliable topics. */
  offset: bigint;
  /** ID of the schema subject, if the producer has a schema. */
  schemaId: bigint | undefined;
  /** Schema version, if the producer has a schema. */
  schemaVersion: number | undefined;
}

/** Reads messages from a topic so that a test can check what was published. Created by {@link openReader}. */
export interface Reader {
  /**
   * Resolves to the next `count` messages in delivery order. Messages are acknowledged automatically. Concurrent calls
   * resolve in the order in which they were made.
   *
   * Rejects with `TIMEOUT` if fewer than `count` messages arrive before the timeout. The error reports how many
   * messages were received.
   *
   * @param timeoutMs Maximum time to wait, in milliseconds. Default: 10,000.
   *
   * @example
   * ```ts
   * const messages = await reader.take(2);
   * assert.deepEqual(messages.map(({ text }) => text), ["first", "second"]);
   * ```
   */
  take(count: number, timeoutMs?: number): Promise<ReadMessage[]>;
  /** Closes the reader's message stream and connections. */
  close(): void;
}

/** Options for {@link openReader}. */
export interface Reading {
  /**
   * Subscription name. Each subscription receives its own copy of every message. Default: `"reader"`.
   *
   * Of concurrent readers with the same subscription, only one receives messages. On a reliable topic, a later reader
   * first receives the messages that were published in between.
   */
  subscription?: string | undefined;
  /** Consumer name. Default: `"reader"`. */
  consumer?: string | undefined;
}

/** Implements `openReader` with the given runtime's transports. */
export async function openReaderWithTransports(
  transports: TransportTable,
  options: ConnectOptions | string,
  topic: string,
  readerOptions: Reading = {},
): Promise<Reader> {
  checkOptions("the options of openReader()", readerOptions, ["subscription", "consumer"]);
  const { subscription = "reader", consumer = "reader" } = readerOptions;
  const resolved = resolveOptions(options);
  const cluster = createCluster(resolved, selectTransport(resolved, transports));
  const inbox = createInbox(topic);
  let closed = false;
  const partition = createPartitionConsumer(cluster, {
    topic,
    partition: undefined,
    topicName: topic,
    subscription,
    name: consumer,
    type: "exclusive",
    lock: createKeyedLock(),
    listener: {
      onDelivery(delivery) {
        // Messages that arrive after close() stay unacknowledged, for the next reader.
        if (!closed) {
          inbox.put(toReadMessage(delivery.message));
          delivery.source.markHandled(delivery);
        }
      },
      onEvent: (event) => event.type === "failed" && inbox.end(event.error),
    },
  });

  async function end(): Promise<void> {
    // Brokers ignore acknowledgements that arrive after the stream has ended.
    await waitFor(partition.flush(), closeTimeoutMs);
    await waitFor(partition.close(), closeTimeoutMs);
    cluster.close();
  }

  function close(): void {
    if (!closed) {
      closed = true;
      void end();
    }
  }

  const limits = {
    name: `openReader for ${topic}`,
    timeoutMs: resolved.createTimeoutMs,
    closing: new AbortController().signal,
  };
  try {
    await runWithTimeout(cluster, limits, async (signal) => {
      const { kind } = await findLayout(cluster, topic, signal);
      if (kind === "none") {
        throw topicNotFound(topic);
      }
      if (kind === "partitioned") {
        throw new DanubeError(
          "UNSUPPORTED",
          `${topic} is partitioned: open a reader for each partition, such as ${brokerTopicName(topic, 0)}`,
        );
      }
      await partition.open(signal);
    });
  } catch (error) {
    close();
    const { cause } = error as DanubeError;
    throw isDanubeError(cause) ? cause : error;
  }
  return withArgumentChecks<Reader>({ take: inbox.take, close }, { take: "async (count, timeoutMs)", close: "()" });
}

/** Buffers received messages and pending `take()` calls. */
function createInbox(topic: string) {
  const messages: ReadMessage[] = [];
  const waiters: { count: number; resolve(batch: ReadMessage[]): void }[] = [];
  let failure: DanubeError | undefined;

  function resolveWaiters(): void {
    for (let first = waiters[0]; first && messages.length >= first.count; first = waiters[0]) {
      waiters.shift();
      first.resolve(messages.splice(0, first.count));
    }
  }

  return {
    put(message: ReadMessage): void {
      messages.push(message);
      resolveWaiters();
    },
    end(error: DanubeError): void {
      failure = error;
    },
    take(count: number, timeoutMs = 10_000): Promise<ReadMessage[]> {
      return new Promise((resolve, reject) => {
        const waiter = {
          count,
          resolve(batch: ReadMessage[]) {
            clearTimeout(timer);
            resolve(batch);
          },
        };
        const timer = setTimeout(
          () => {
            waiters.splice(waiters.indexOf(waiter), 1);
            const detail = failure ? `: ${failure.message}` : "";
            const message = `take() timed out after ${timeoutMs} ms with ${messages.length} of ${count} messages received from ${topic}${detail}`;
            reject(new DanubeError("TIMEOUT", message, { cause: failure }));
            // The next call may need fewer messages.
            resolveWaiters();
          },
          Math.min(timeoutMs, maxTimerMs),
        );
        waiters.push(waiter);
        resolveWaiters();
      });
    },
  };
}

const decoder = new TextDecoder();

function toReadMessage(message: DeliveredMessage): ReadMessage {
  const { payload, attributes, routingKey, producerName, publishTime, msgId, schemaId, schemaVersion } = message;
  return withMessageToJson({
    payload: payload.slice(),
    text: decoder.decode(payload),
    attributes,
    key: routingKey,
    producer: producerName,
    publishTime: BigInt(publishTime),
    offset: msgId?.topicOffset ?? 0n,
    schemaId,
    schemaVersion,
  });
}
