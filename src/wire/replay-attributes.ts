import { attribute, deadLetterAttribute, originalAttributes } from "./attributes.ts";
import { checkpointAttributes, checkpointOwner, ownerName } from "./checkpoint-owner.ts";
import { filterAttributesFor } from "./control-attributes.ts";
import { takeCrashRecord } from "./crash-record.ts";
import { copyAttribute } from "./replay-copy.ts";

/**
 * Returns the attributes with which a dead letter is republished. Its checkpoint belongs to the subscription that
 * failed, unless an earlier replay has recorded another owner.
 */
export function replayAttributes(deadLetter: Readonly<Record<string, string>>): Record<string, string> {
  const attributes = filterAttributesFor("replay", originalAttributes(deadLetter));
  const { [deadLetterAttribute.topic]: topic, [deadLetterAttribute.subscription]: subscription } = deadLetter;
  // A broker copies the crash record into its dead letters.
  takeCrashRecord(attributes);
  delete attributes[copyAttribute];
  const checkpoint = attributes[attribute.checkpoint];
  if (checkpoint === undefined || topic === undefined || subscription === undefined) {
    return attributes;
  }
  const owner = checkpointOwner(attributes) ?? ownerName(topic, subscription);
  return { ...attributes, ...checkpointAttributes(checkpoint, owner) };
}
