import { closedError } from "../../errors.ts";
import type { EventLog } from "../../events.ts";
import { EndSignal, unlessAborted } from "../../lib/abort.ts";
import { delay } from "../../lib/timers.ts";
import { errorText } from "../../lib/user-callbacks.ts";
import type { Producers } from "../../producer/create-producer.ts";
import { forPurpose } from "../../producer/setup/purpose.ts";
import type { Producer } from "../../producer/types.ts";
import type { Codec } from "../../schema/encode.ts";
import type { DeliveredMessage } from "../../wire/delivered-message.ts";
import { type Delivery, publicId } from "../delivery.ts";
import type { Message } from "../message.ts";
import type { ResolvedSubscribeOptions } from "../options.ts";
import type { Subscribe } from "../subscription.ts";
import { deadLetterAttributes } from "./attributes.ts";

/** Implements the `deadLetter` option. */
export interface DeadLetters<T> {
  /** Dead-letters a message. Throws or rejects on failure. */
  take(message: Message<T>, delivery: Delivery, error: unknown, signal: AbortSignal): unknown;
  close?(): Promise<void>;
}

/** The name of the subscription that retains dead letters. It must exist before the first dead letter is published. */
const readers = "dead-letters";
/**
 * The name of the consumer that creates the dead-letter subscription. The name is constant because brokers never remove
 * consumer names.
 */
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
    const message = `topic names ${from} and ${topic} overlap, so a cluster may confuse them during lookup; use a dead-letter topic name that neither contains nor is part of the source name, such as /default/dead-orders`;
    events.warn("DEAD_LETTER_NAME", message);
  }
  // One producer per schema version, so that each dead letter keeps the schema ID and version of its payload.
  const producers = new Map<string, Promise<Producer<Uint8Array>>>();
  let prepared: Promise<void> | undefined;
  const closing = new EndSignal();
  let total = 0;
  let told = 1;
  let stopCounting: (() => void) | undefined;

  async function createProducer(
    key: string,
    message: DeliveredMessage,
    signal: AbortSignal,
  ): Promise<Producer<Uint8Array>> {
    try {
      const options = { topic, subscription: readers, name: keeper, create: { dispatch: "reliable" } } as const;
      prepared ??= client.subscribe({ ...options, signal }).then((kept) => kept.close());
      await prepared;
      const name = `${keeper}-${readers}`;
      const schema = asWritten(message);
      const purpose = forPurpose("dead letters");
      const { producer } = await client.producers.create({ topic, name, schema, order: "none", signal, ...purpose });
      return producer;
    } catch (error) {
      prepared = undefined;
      producers.delete(key);
      throw error;
    }
  }

  function count(): void {
    stopCounting?.();
    stopCounting = total > told && !closing.isOver ? delay(count, countEveryMs) : undefined;
    if (total > told) {
      const message = `${total - told} more message(s) from ${from} were dead-lettered to ${topic} (${total} in total)`;
      events.warn("DEAD_LETTERED", message);
      told = total;
    }
  }

  return {
    async take(_, delivery, error, signal) {
      if (closing.isOver) {
        throw closedError(`the subscription ${subscription}`);
      }
      const { message } = delivery;
      const key = `${message.schemaId} ${message.schemaVersion}`;
      const producer = producers.get(key) ?? closing.during((closed) => createProducer(key, message, closed));
      producers.set(key, producer);
      const attributes = deadLetterAttributes(delivery, subscription, error);
      const { send } = await unlessAborted(producer, signal);
      await send(message.payload, { attributes, controlAttributes: "keep", key: message.routingKey, signal });
      stopCounting ??= delay(count, countEveryMs);
      if (++total === 1) {
        const words = `message ${publicId(delivery)} failed (${errorText(error)}) and was dead-lettered to ${topic}`;
        const how = `read dead letters with subscribe({ topic: "${topic}", subscription: "${readers}" })`;
        events.warn("DEAD_LETTERED", `${words}; ${how}`);
      }
    },
    async close() {
      // The subscription has stopped waiting for its dead letters, so a setup that is still running is of no use.
      closing.end();
      await Promise.allSettled([...producers.values()].map(async (producer) => (await producer).close()));
      count();
    },
  };
}

/** A pass-through codec that preserves the message's schema ID and version. */
function asWritten({ schemaId, schemaVersion = 0 }: DeliveredMessage): Codec<Uint8Array> {
  const marked = schemaId !== undefined && { mark: { schemaId, version: schemaVersion } };
  return { subject: undefined, encode: (payload) => payload, ...marked };
}
