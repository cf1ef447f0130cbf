// A broker publishes its dead letters, and the messages of `danube topic dlq replay`, as new messages. They keep the
// attributes of the original, but not its publish time and request ID, to which the IDs in those attributes are bound.

import { deadLetterAttribute, replayAttribute } from "./attributes.ts";
import { originalIdAttribute, readCopiedId, readOriginalId } from "./deduplication-id.ts";
import type { DeliveredMessage } from "./delivered-message.ts";

type Attributes = Readonly<Record<string, string>>;

/** Brokers append their ID and a counter. */
const brokerProducerPrefix = "broker-replicator-";

/** Whether a broker, rather than a client, has written this dead letter. */
export function isBrokerDeadLetter(attributes: Attributes): boolean {
  return deadLetterAttribute.poisonPolicy in attributes;
}

/** Returns the `id` of a dead letter's original, whether a client or a broker has written the dead letter. */
export function findOriginalId(attributes: Attributes): string | undefined {
  const topic = isBrokerDeadLetter(attributes) ? attributes[deadLetterAttribute.topic] : undefined;
  return readOriginalId(attributes) ?? (topic === undefined ? undefined : readCopiedId(attributes, topic));
}

/**
 * Returns the original `id` of a message that a broker has replayed, and records that of a broker's dead letter as the
 * client does in its own. Call it on arrival, before the deduplication IDs are removed from the attributes.
 */
export function restoreOriginalId(message: DeliveredMessage, topic: string): string | undefined {
  const { attributes } = message;
  if (isBrokerDeadLetter(attributes)) {
    const { [deadLetterAttribute.topic]: origin = "", [deadLetterAttribute.offset]: offset } = attributes;
    const id = findOriginalId(attributes);
    Object.assign(attributes, id !== undefined && originalIdAttribute(id, origin, Number(offset)));
    return undefined;
  }
  if (!(replayAttribute.source in attributes && isPublishedByBroker(message))) {
    return undefined;
  }
  const id = readCopiedId(attributes, topic);
  // A message that forwards these attributes must not inherit the ID.
  delete attributes[deadLetterAttribute.id];
  return id;
}

/** A broker that cannot reach the topic through its own producer appends the message to the log without one. */
function isPublishedByBroker({ producerName, msgId }: DeliveredMessage): boolean {
  return producerName.startsWith(brokerProducerPrefix) || msgId?.producerId === 0n;
}
