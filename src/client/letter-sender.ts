import { brokerTopicName } from "../cluster/topics/partition-layout.ts";
import type { DeadLetter } from "../consumer/dead-letters/attributes.ts";
import { createPassThroughCodec, deadLetterSubscription } from "../consumer/dead-letters/letter-topic.ts";
import type { Message } from "../consumer/message.ts";
import { DanubeError, isDanubeError } from "../errors.ts";
import { randomUuid } from "../lib/random-uuid.ts";
import type { ProducerOptions } from "../producer/options.ts";
import { hashModulo } from "../producer/routing.ts";
import type { Producer } from "../producer/types.ts";
import { filterAttributesFor } from "../wire/control-attributes.ts";
import { recipientAttribute } from "../wire/replay-recipient.ts";
import type { Danube } from "./danube.ts";
import { type ClientInternals, internalsOf } from "./internals.ts";

type LetterSchema = ProducerOptions<Uint8Array>["schema"];

/** Publishes the letters of one `replayDeadLetters` call, one at a time. */
export class LetterSender {
  readonly #danube: Danube;
  readonly #internals: ClientInternals;
  readonly #allSubscriptions: boolean;
  readonly #producers = new Map<string, Producer<Uint8Array>>();
  readonly #presence = new Map<string, boolean>();
  /** The partition of the current send. */
  #partition: number | undefined;

  constructor(danube: Danube, allSubscriptions: boolean) {
    this.#danube = danube;
    this.#internals = internalsOf(danube);
    this.#allSubscriptions = allSubscriptions;
  }

  /** Republishes the original message. Resolves with `false` instead if its subscription would not receive it. */
  async replay({ bytes, key }: Message, origin: DeadLetter): Promise<boolean> {
    const { topic, subscription, id = randomUuid(), schema } = origin;
    const { send, partitions } = await this.#producerFor(topic, schema, () => this.#findSchema(schema));
    this.#partition = selectPartition(origin.partition, key ?? id, partitions);
    if (!this.#allSubscriptions && !(await this.#isPresent(brokerTopicName(topic, this.#partition), subscription))) {
      return false;
    }
    const attributes = {
      ...origin.attributes,
      ...(!this.#allSubscriptions && recipientAttribute(topic, id, subscription)),
    };
    await send(bytes, { key, attributes, deduplicationId: id, controlAttributes: "keep" });
    return true;
  }

  /**
   * Appends a copy of a letter to its own topic, and resolves with the copy's ID. A letter that stayed in place would
   * block the letters behind it.
   */
  async requeue(letter: Message, { schema, attributes: original }: DeadLetter): Promise<string> {
    const { topic, partition, bytes, key } = letter;
    const { send } = await this.#producerFor(topic, schema, async () =>
      createPassThroughCodec(schema?.schemaId, schema?.version),
    );
    this.#partition = partition;
    const id = randomUuid();
    const attributes = {
      ...filterAttributesFor("deadLetter", letter.attributes),
      ...original,
      // Subscriptions that log the letters have already seen this one.
      ...recipientAttribute(topic, id, deadLetterSubscription),
    };
    await send(bytes, { key, attributes, deduplicationId: id, controlAttributes: "keep" });
    return id;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#producers.values()].map((producer) => producer.close()));
  }

  async #producerFor(
    topic: string,
    tag: DeadLetter["schema"],
    loadSchema: () => Promise<LetterSchema>,
  ): Promise<Producer<Uint8Array>> {
    const key = `${topic} ${tag?.schemaId} ${tag?.version}`;
    const route = () => this.#partition ?? 0;
    const producer =
      this.#producers.get(key) ??
      (await this.#danube.createProducer({ topic, create: false, route, schema: await loadSchema() }));
    this.#producers.set(key, producer);
    return producer;
  }

  /** Returns a schema that sends payloads unchanged, with their original version if that still exists. */
  async #findSchema(tag: DeadLetter["schema"]): Promise<LetterSchema> {
    if (!tag) {
      return undefined;
    }
    const { schemas } = this.#danube;
    try {
      const { subject, type, version } = await schemas.get(tag.schemaId, tag.version);
      return { subject, type, version, register: false, encode: (payload) => payload };
    } catch (cause) {
      if (!isDanubeError(cause) || cause.code !== "SCHEMA_NOT_FOUND") {
        throw cause;
      }
      const { subject, type } = await schemas.get(tag.schemaId);
      const problem = `version ${tag.version} of ${subject} has been deleted`;
      // Avro's binary encoding has no field names, so another version can read the values into the wrong fields.
      if (type === "avro") {
        throw new DanubeError(cause.code, `${problem}, and consumers could misread its letters; they are kept`, {
          cause,
        });
      }
      this.#internals.warn("SCHEMA_IGNORED", `replaying without a schema version, because ${problem}`);
      return undefined;
    }
  }

  async #isPresent(name: string, subscription: string): Promise<boolean> {
    const key = `${name} ${subscription}`;
    const isPresent = this.#presence.get(key) ?? (await this.#internals.hasSubscription(name, subscription));
    this.#presence.set(key, isPresent);
    return isPresent;
  }
}

/** Prefers the original partition, because a subscription may exist only there, and producers may have a custom route. */
function selectPartition(original: number | undefined, key: string, partitions: number): number | undefined {
  if (partitions === 0) {
    return undefined;
  }
  return original !== undefined && original < partitions ? original : hashModulo(key, partitions);
}
