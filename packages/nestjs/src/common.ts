import type { ConnectOptions, TelemetryOptions, TlsSource } from "@danube-messaging/client";

export interface CommonOptions extends ConnectOptions<TlsSource>, TelemetryOptions {
  /** The namespace for patterns that are not full topic names. Default: `"default"`. */
  namespace?: string | undefined;
}

/** A health indicator result in the format of `@nestjs/terminus`. */
export type DanubeHealth = Record<string, { status: "up" | "down"; reasons: string[] }>;

/**
 * The attribute that marks a request as accepting an {@link Outcome} reply, and a reply as containing one. Other
 * clients exchange plain JSON.
 */
export const outcomeAttribute = "x-nest-outcome";

/** The values that a handler's observable emitted, and its error, if any. */
export interface Outcome {
  values: unknown[];
  err?: unknown;
}

/**
 * Maps a route (a pattern as Nest normalizes it, with objects as JSON) to a topic. Dots are replaced like other
 * punctuation, because Danube 0.16 and earlier reject them.
 */
export function topicOf(route: string, namespace: string = "default"): string {
  return /^\/[^/]+\/./.test(route) ? route : `/${namespace}/${route.match(/[\p{L}\d_-]+/gu)?.join("-") ?? ""}`;
}
