import type { BrokerErrors } from "./errors.ts";
import { hasFeature, type Version } from "./features.ts";

/** Resolves a requested topic name to its full form. Throws the real broker's error for an invalid name. */
export type TopicNameResolver = (input: string) => string;

const segmentPattern = /^[\p{Alphabetic}\p{N}_-]*$/u;
const dottedSegmentPattern = /^(?!\.{1,2}$)[\p{Alphabetic}\p{N}_.-]+$/u;

export function createTopicNameResolver(version: Version, errors: BrokerErrors): TopicNameResolver {
  const resolve = hasFeature(version, "topicPaths") ? qualifyName : validateThreePartName;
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

function qualifyName(input: string): string | undefined {
  const parts = input.trim().replace(/^\//, "").split("/");
  const path = parts.length === 1 ? ["default", ...parts] : parts;
  return path.every((part) => dottedSegmentPattern.test(part)) ? `/${path.join("/")}` : undefined;
}
