import { closedError } from "../errors.ts";
import type { EventLog } from "../events.ts";
import { unlessAborted } from "../lib/single-flight.ts";
import { delay } from "../lib/sleep.ts";
import { errorText } from "../lib/user-callbacks.ts";
import type { Producer } from "../producer/producer.ts";
import type { Producers } from "../producer/producers.ts";
import type { Codec } from "../schema/encode.ts";
import type { DeliveredMessage } from "../wire/delivered-message.ts";
import { deadLetterAttributes } from "./dead-letter.ts";
import { type Delivery, publicId } from "./delivery.ts";
import type { Message } from "./message.ts";
import type { ResolvedSubscribeOptions } from "./options.ts";
import type { Subscribe } from "./subscription.ts";

/** Takes care of messages that could not be handled, as the option `deadLetter` has it. */
export interface DeadLetters<T> {
  /** Rejects where it could not. */
  take(message: Message<T>, delivery: Delivery, error: unknown, signal: AbortSignal): unknown;
  close?(): Promise<void>;
}

/** The subscription that dead letters wait in: brokers keep nothing for one that comes later. */
const readers = "dead-letters";
/** The consumer that creates it. Always the same, since brokers forget none. */
const keeper = "danube-js";
const countEveryMs = 60_000;

export function createDeadLetters<T>(
  client: { readonly producers: Producers; readonly subscribe: Subscribe },
  events: EventLog,
  { topic: from, subscription, deadLetter }: ResolvedSubscribeOptions,
): DeadLetters<T> | undefined {
  if (typeof deadLetter !== "string") {
    return deadLetter && { take: (message, _, error) => deadLetter(message, error) };
  }
  const topic = deadLetter;
  if (topic.includes(from) || from.includes(topic)) {
    const message = `${from} and ${topic} contain one another: clusters may look up one for the other; a name such as /default/dead-orders is safe`;
    events.warn("DEAD_LETTER_NAME", message);
  }
  // Each marks its messages with the schema that the payload was written with.
  const producers = new Map<string, Promise<Producer<Uint8Array>>>();
  let prepared: Promise<void> | undefined;
  let isClosed = false;
  let total = 0;
  let told = 1;
  let stopCounting: (() => void) | undefined;

  async function createProducer(key: string, message: DeliveredMessage): Promise<Producer<Uint8Array>> {
    try {
      const options = { topic, subscription: readers, name: keeper, create: { dispatch: "reliable" } } as const;
      prepared ??= client.subscribe(options).then((kept) => kept.close());
      await prepared;
      const name = `${keeper}-${readers}`;
      const { producer } = await client.producers.create({ topic, name, schema: asWritten(message), order: "none" });
      return producer;
    } catch (error) {
      prepared = undefined;
      producers.delete(key);
      throw error;
    }
  }

  function count(): void {
    stopCounting?.();
    stopCounting = total > told && !isClosed ? delay(count, countEveryMs) : undefined;
    if (total > told) {
      events.warn("DEAD_LETTERED", `${total - told} more messages of ${from} were sent to ${topic}, ${total} in all`);
      told = total;
    }
  }

  return {
    async take(_, delivery, error, signal) {
      if (isClosed) {
        throw closedError(`the subscription ${subscription}`);
      }
      const { message } = delivery;
      const key = `${message.schemaId} ${message.schemaVersion}`;
      const producer = producers.get(key) ?? createProducer(key, message);
      producers.set(key, producer);
      const attributes = deadLetterAttributes(delivery, subscription, error);
      const { send } = await unlessAborted(producer, signal);
      await send(message.payload, { attributes, controlAttributes: "keep", key: message.routingKey, signal });
      stopCounting ??= delay(count, countEveryMs);
      if (++total === 1) {
        const words = `message ${publicId(delivery)} could not be handled (${errorText(error)}), and was sent to ${topic}`;
        const how = `subscribe({ topic: "${topic}", subscription: "${readers}" }) reads what is there`;
        events.warn("DEAD_LETTERED", `${words}; ${how}`);
      }
    },
    async close() {
      isClosed = true;
      await Promise.allSettled([...producers.values()].map(async (producer) => (await producer).close()));
      count();
    },
  };
}

/** Payloads as they are, with the mark that they have. */
function asWritten({ schemaId, schemaVersion = 0 }: DeliveredMessage): Codec<Uint8Array> {
  const marked = schemaId !== undefined && { mark: { schemaId, version: schemaVersion } };
  return { subject: undefined, encode: (payload) => payload, ...marked };
}
