import { attribute } from "../wire/attributes.ts";

/**
 * Returns the ID attribute that the `deduplicate` option adds to a message. The value includes the publish time, so
 * that consumers can detect an ID that was copied from another message.
 */
export function generatedIdAttribute(session: string, sequence: number, publishTime: number): Record<string, string> {
  return { [attribute.generatedId]: `${session}-${sequence}-${publishTime}` };
}

/** Returns a message's deduplication ID, or `undefined` if the ID is missing or was copied from another message. */
export function readDeduplicationId(attributes: Record<string, string>, publishTime: number): string | undefined {
  const match = attributes[attribute.generatedId]?.match(/^([0-9a-f]{16}-\d{1,15})-(\d{1,15})$/);
  return match && Number(match[2]) === publishTime ? match[1] : undefined;
}

/**
 * Returns the attribute that carries a `deduplicationId`. It includes the topic and publish time, so that forwarding
 * the attributes does not mark another message as a duplicate.
 */
export function customIdAttribute(id: string, topic: string, publishTime: number): Record<string, string> {
  return { [attribute.customId]: `${publishTime} ${topic} ${id}` };
}

/** Returns the `deduplicationId` that a message was sent with, if any. `topic` must not have a partition suffix. */
export function readCustomId(
  attributes: Record<string, string>,
  topic: string,
  publishTime: number,
): string | undefined {
  const value = attributes[attribute.customId];
  if (value === undefined) {
    return undefined;
  }
  const prefix = `${publishTime} ${topic} `;
  return value.startsWith(prefix) ? value.slice(prefix.length) : undefined;
}
