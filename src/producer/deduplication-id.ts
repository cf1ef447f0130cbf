import { attribute } from "../wire/attributes.ts";

/** Returns the ID attribute for `deduplicate`. The publish time identifies an ID that was copied to another message. */
export function sentIdAttribute(session: string, sequence: number, publishTime: number): Record<string, string> {
  return { [attribute.sentId]: `${session}-${sequence}-${publishTime}` };
}

/** Returns a message's `session-sequence` ID, unless it is missing or was copied from another message. */
export function readDeduplicationId(attributes: Record<string, string>, publishTime: number): string | undefined {
  const match = attributes[attribute.sentId]?.match(/^([0-9a-f]{16}-\d{1,15})-(\d{1,15})$/);
  return match && Number(match[2]) === publishTime ? match[1] : undefined;
}

/** Binds the ID to its message, so that forwarding attributes does not mark another message as a duplicate. */
export function givenIdAttribute(id: string, topic: string, publishTime: number): Record<string, string> {
  return { [attribute.givenId]: `${publishTime} ${topic} ${id}` };
}

/** The `deduplicationId` that a message was sent with. `topic` has no partition suffix. */
export function readGivenId(
  attributes: Record<string, string>,
  topic: string,
  publishTime: number,
): string | undefined {
  const value = attributes[attribute.givenId];
  if (value === undefined) {
    return undefined;
  }
  const prefix = `${publishTime} ${topic} `;
  return value.startsWith(prefix) ? value.slice(prefix.length) : undefined;
}
