import { canonicalTopic } from "../../cluster/names/topic-name.ts";
import type { BrokerErrors } from "./errors.ts";
import { hasFeature, type Version } from "./features.ts";

/** Resolves a requested topic name to its full form. Throws the real broker's error for an invalid name. */
export type TopicNameResolver = (input: string) => string;

const segmentPattern = /^[\p{Alphabetic}\p{N}_-]*$/u;

export function createTopicNameResolver(version: Version, errors: BrokerErrors): TopicNameResolver {
  const resolve = hasFeature(version, "topicPaths") ? canonicalTopic : validateThreePartName;
  return (input) => {
    const name = resolve(input);
    if (name === undefined) {
      throw errors.invalidName(input);
    }
    return name;
  };
}

/** Returns the name if it has three slash-separated parts with valid characters. Parts may be empty. */
function validateThreePartName(input: string): string | undefined {
  const parts = input.split("/");
  return parts.length === 3 && parts.every((part) => segmentPattern.test(part)) ? input : undefined;
}
