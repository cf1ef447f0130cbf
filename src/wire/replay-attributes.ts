import { attribute, deadLetterAttribute, originalAttributes } from "./attributes.ts";
import { checkpointAttributes, checkpointOwner, ownerName } from "./checkpoint-owner.ts";
import { attributesOn } from "./control-attributes.ts";

/**
 * Returns the attributes with which a dead letter is republished. Its checkpoint belongs to the subscription that
 * failed, unless an earlier replay has recorded another owner.
 */
export function replayAttributes(letter: Readonly<Record<string, string>>): Record<string, string> {
  const attributes = attributesOn("replay", originalAttributes(letter));
  const { [deadLetterAttribute.topic]: topic, [deadLetterAttribute.subscription]: subscription } = letter;
  const checkpoint = letter[attribute.checkpoint];
  if (checkpoint === undefined || topic === undefined || subscription === undefined) {
    return attributes;
  }
  const owner = checkpointOwner(letter) ?? ownerName(topic, subscription);
  return { ...attributes, ...checkpointAttributes(checkpoint, owner) };
}
