import { has, type Version } from "../protocol/features.ts";
import type { Failures } from "./errors.ts";

/** Resolves a requested topic name to its full form. Throws the real broker's error for an invalid name. */
export type TopicNames = (given: string) => string;

const word = /^[\p{Alphabetic}\p{N}_-]*$/u;
const dottedWord = /^(?!\.{1,2}$)[\p{Alphabetic}\p{N}_.-]+$/u;

export function createTopicNames(version: Version, failures: Failures): TopicNames {
  const fullName = has(version, "topicPaths") ? completed : ofThreeParts;
  return (given) => {
    const name = fullName(given);
    if (name === undefined) {
      throw failures.invalidName(given);
    }
    return name;
  };
}

/** Returns the name if it has three slash-separated parts with valid characters. Parts may be empty. */
function ofThreeParts(given: string): string | undefined {
  const parts = given.split("/");
  return parts.length === 3 && parts.every((part) => word.test(part)) ? given : undefined;
}

function completed(given: string): string | undefined {
  const parts = given.trim().replace(/^\//, "").split("/");
  const path = parts.length === 1 ? ["default", ...parts] : parts;
  return path.every((part) => dottedWord.test(part)) ? `/${path.join("/")}` : undefined;
}
