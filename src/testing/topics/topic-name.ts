import { Code, ConnectError } from "@connectrpc/connect";
import { canonicalTopic } from "../../cluster/names/topic-name.ts";

/** Resolves a requested topic name to its full form. Throws the real broker's error for an invalid name. */
export function resolveTopicName(input: string): string {
  const name = canonicalTopic(input);
  if (name === undefined) {
    throw invalidNameError(input);
  }
  return name;
}

/** Throws unless the topic name is fully qualified, as the admin API requires. */
export function checkFullName(topic: string): void {
  if (canonicalTopic(topic) !== topic) {
    throw invalidNameError(topic);
  }
}

function invalidNameError(topic: string): ConnectError {
  const message = `The topic: ${topic} has an invalid format, should be: /namespace_name/topic_name`;
  return new ConnectError(message, Code.InvalidArgument);
}

/** The error of a call for a topic that is leaving the broker, or has left it. */
export function notServedError(topic: string): ConnectError {
  return new ConnectError(`topic ${topic} is not served by this broker any more, look it up again`, Code.Unavailable);
}
