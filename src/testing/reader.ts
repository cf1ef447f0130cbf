import { type ConnectOptions, resolveOptions } from "../client/options.ts";
import { createCluster } from "../cluster/cluster.ts";
import { findShape } from "../cluster/find-shape.ts";
import { withinTime } from "../cluster/within-time.ts";
import { createPartitionConsumer } from "../consumer/partition/partition-consumer.ts";
import { DanubeError, isDanubeError, topicNotFound } from "../errors.ts";
import { createKeyedLock } from "../lib/keyed-lock.ts";
import { clearTimeout, setTimeout } from "../lib/time.ts";
import { waitFor } from "../lib/wait-for.ts";
import { selectTransport, type TransportTable } from "../transport/select-transport.ts";
import type { DeliveredMessage } from "../wire/delivered-message.ts";
import { messageInJson } from "./message-in-json.ts";

/** What the acknowledgements, and the end of the stream, may take when a reader is closed. */
const closeMs = 1_000;

/** A message as a consumer of the topic gets it. */
export interface ReadMessage {
  /** The bytes that were sent. */
  payload: Uint8Array;
  /** The payload as UTF-8. */
  text: string;
  /** The attributes that went with it. */
  attributes: Record<string, string>;
  /** The routing key. */
  key: string | undefined;
  /** The name of the producer that sent it. */
  producer: string;
  /** When it was sent, by the producer's clock, in milliseconds since 1970. */
  publishTime: bigint;
  /** The broker's offset, on a reliable topic. */
  offset: bigint;
  /** The id of the schema's subject, where the producer has a schema. */
  schemaId: bigint | undefined;
  /** The version of the schema. */
  schemaVersion: number | undefined;
}

/** Reads a topic back, to check what arrived. */
export interface Reader {
  /**
   * The next `count` messages, in the order of delivery, each acknowledged; calls are served one after the other. Rejects with `TIMEOUT` when they have not
   * come after `timeoutMs` (default 10,000), naming how many did.
   */
  take(count: number, timeoutMs?: number): Promise<ReadMessage[]>;
  /** Ends the subscription's stream and the connections. */
  close(): void;
}

/** Options of {@link openReader}. */
export interface Reading {
  /** Readers with different subscriptions get every message each. Default `"reader"`. */
  subscription?: string | undefined;
  /** The consumer's name. Default `"reader"`. */
  consumer?: string | undefined;
}

/** `openReader` over the transports that a runtime has. */
export async function openReaderOver(
  transports: TransportTable,
  options: ConnectOptions | string,
  topic: string,
  { subscription = "reader", consumer = "reader" }: Reading = {},
): Promise<Reader> {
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
    clientClosing: new AbortController().signal,
    listener: {
      onDelivery(delivery) {
        // What comes later is for the next reader.
        if (!closed) {
          inbox.put(toRead(delivery.message));
          delivery.source.handled(delivery);
        }
      },
      onEvent: (event) => event.type === "failed" && inbox.end(event.error),
    },
  });

  async function end(): Promise<void> {
    // Brokers ignore the acknowledgements that come after the end of the stream.
    await waitFor(partition.flush(), closeMs);
    await waitFor(partition.close(), closeMs);
    cluster.brokers.close();
    cluster.sweeper.close();
  }

  function close(): void {
    if (!closed) {
      closed = true;
      void end();
    }
  }

  const limits = {
    name: `open a reader of ${topic}`,
    timeoutMs: resolved.attemptTimeoutMs,
    closing: new AbortController().signal,
  };
  try {
    await withinTime(cluster, limits, async (signal) => {
      const { kind } = await findShape(cluster, topic, signal);
      if (kind === "none") {
        throw topicNotFound(topic);
      }
      await partition.open(signal);
    });
  } catch (error) {
    close();
    const { cause } = error as DanubeError;
    throw isDanubeError(cause) ? cause : error;
  }
  return { take: inbox.take, close };
}

/** What has come and was not taken, and the calls that wait for more. */
function createInbox(topic: string) {
  const messages: ReadMessage[] = [];
  const waiting: { count: number; resolve(taken: ReadMessage[]): void }[] = [];
  let broken: DanubeError | undefined;

  function hand(): void {
    for (let first = waiting[0]; first && messages.length >= first.count; first = waiting[0]) {
      waiting.shift();
      first.resolve(messages.splice(0, first.count));
    }
  }

  return {
    put(message: ReadMessage): void {
      messages.push(message);
      hand();
    },
    end(error: DanubeError): void {
      broken = error;
    },
    take(count: number, timeoutMs = 10_000): Promise<ReadMessage[]> {
      return new Promise((resolve, reject) => {
        const wanted = {
          count,
          resolve(taken: ReadMessage[]) {
            clearTimeout(timer);
            resolve(taken);
          },
        };
        const timer = setTimeout(() => {
          waiting.splice(waiting.indexOf(wanted), 1);
          const why = broken ? `: ${broken.message}` : "";
          const message = `${messages.length} of ${count} messages of ${topic} came within ${timeoutMs} ms${why}`;
          reject(new DanubeError("TIMEOUT", message, { cause: broken }));
        }, timeoutMs);
        waiting.push(wanted);
        hand();
      });
    },
  };
}

const decoder = new TextDecoder();

function toRead(message: DeliveredMessage): ReadMessage {
  const { payload, attributes, routingKey, producerName, publishTime, msgId, schemaId, schemaVersion } = message;
  return messageInJson({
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
