import { parseTopic } from "../../cluster/names/topic-name.ts";
import { optionError } from "../../lib/error-details.ts";
import type { Codec } from "../../schema/encode.ts";

// Shared with `replayDeadLetters`, which the publish-only entry points export too. Import no consumer code here.

/** The name of the subscription that retains dead letters. It must exist before the first dead letter is published. */
export const deadLetterSubscription = "dead-letters";

/** Returns the canonical name of the dead-letter topic for the canonical `topic`. */
export function parseDeadLetterTopic(option: string, name: string, topic: string): string {
  const deadLetter = parseTopic(name, option);
  if (deadLetter === topic) {
    throw optionError(option, "must be different from the subscribed topic");
  }
  return deadLetter;
}

/** A pass-through codec that preserves a message's schema ID and version. */
export function createPassThroughCodec(schemaId: bigint | undefined, version = 0): Codec<Uint8Array> {
  const tagFields = schemaId !== undefined && { schemaTag: { schemaId, version } };
  return { subject: undefined, encode: (payload) => payload, ...tagFields };
}
