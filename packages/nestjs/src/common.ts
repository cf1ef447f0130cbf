import { type ConnectOptions, json, type TelemetryOptions } from "@danube-messaging/client";

export interface CommonOptions extends ConnectOptions, TelemetryOptions {
  /** The Danube namespace used to map patterns to topics. Ignored for full topic names. Default: `"default"`. */
  namespace?: string | undefined;
}

/** A health indicator result in the format that `@nestjs/terminus` expects. */
export type DanubeHealth = Record<string, { status: "up" | "down"; reasons: string[] }>;

/**
 * On a request, this attribute indicates that the caller accepts an {@link Outcome} as the reply. On a reply, it
 * indicates that the payload is an `Outcome`. Clients other than `DanubeClient` exchange plain JSON.
 */
export const outcomeAttribute = "x-nest-outcome";

const anyJson = json("nestjs");

/** Serializes a value like `json()`, which throws a `TypeError` for a member that JSON would change. */
export function encodeJson(value: unknown): Uint8Array {
  return anyJson.encode(value);
}

/** The values that a handler's observable emitted, and its error, if any. */
export interface Outcome {
  values: unknown[];
  err?: unknown;
}

/**
 * Rejects the `topic` option, which the pattern's topic would silently replace. The client rejects all other unknown
 * options when they are passed on to it.
 */
export function rejectTopicOption(label: string, options: object | undefined): void {
  if (options && "topic" in options) {
    throw new TypeError(`unknown property "topic" in ${label}; the pattern determines the topic`);
  }
}

/**
 * Maps a route to a topic name. A route is a pattern that Nest has normalized to a string. Dots are replaced along with
 * other punctuation. The mapping must not change, because it names existing topics.
 */
export function topicOf(route: string, namespace: string = "default"): string {
  return /^\/[^/]+\/./.test(route) ? route : `/${namespace}/${route.match(/[\p{Alphabetic}\d_-]+/gu)?.join("-") ?? ""}`;
}
