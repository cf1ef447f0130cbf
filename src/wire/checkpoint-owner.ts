import { attribute } from "./attributes.ts";

// A broker keeps checkpoints per subscription, but a replayed dead letter carries its checkpoint to every subscription
// of the topic. The owner attribute tells them whose checkpoint it is.
//
// When another subscription saves a checkpoint for that message, the broker replaces only the checkpoint attribute. The
// owner attribute therefore starts with a hash of the checkpoint, and is ignored if the hash does not match.

type Attributes = Readonly<Record<string, string>>;

/** Identifies a subscription across partitions, because a replayed message may be routed to another partition. */
export function ownerName(topic: string, subscription: string): string {
  return `${topic.replace(/-part-\d+$/, "")} ${subscription}`;
}

/** Returns the `ownerName` of the subscription that wrote the message's checkpoint, if it is recorded. */
export function checkpointOwner(attributes: Attributes): string | undefined {
  const { [attribute.checkpoint]: checkpoint, [attribute.checkpointOwner]: value } = attributes;
  if (checkpoint === undefined || value === undefined) {
    return undefined;
  }
  const prefix = `${hashOf(checkpoint)} `;
  return value.startsWith(prefix) ? value.slice(prefix.length) : undefined;
}

/** Returns the attributes for a Base64-encoded checkpoint and its owner. */
export function checkpointAttributes(checkpoint: string, owner: string): Record<string, string> {
  return { [attribute.checkpoint]: checkpoint, [attribute.checkpointOwner]: `${hashOf(checkpoint)} ${owner}` };
}

/** Returns the 32-bit FNV-1a hash of an ASCII string, in hexadecimal. */
export function hashOf(text: string): string {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  }
  return (hash >>> 0).toString(16);
}
