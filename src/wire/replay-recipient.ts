import { attribute } from "./attributes.ts";

// A broker delivers a replayed dead letter to every subscription of the topic. This attribute names the one that failed.
//
// It also names the topic and the message's `deduplicationId`, which in turn is bound to the publish time. It therefore
// has no effect if another client copies it to a new message.

/** Returns the attribute for a message that is sent to `topic`, without a partition suffix, with the ID `customId`. */
export function recipientAttribute(topic: string, customId: string, subscription: string): Record<string, string> {
  return { [attribute.recipient]: `${topic} ${customId} ${subscription}` };
}

/** Returns the only subscription that should handle a message, if it names one. */
export function readRecipient(
  attributes: Readonly<Record<string, string>>,
  topic: string,
  customId: string | undefined,
): string | undefined {
  const value = attributes[attribute.recipient];
  if (value === undefined || customId === undefined) {
    return undefined;
  }
  const prefix = `${topic} ${customId} `;
  return value.startsWith(prefix) ? value.slice(prefix.length) : undefined;
}
