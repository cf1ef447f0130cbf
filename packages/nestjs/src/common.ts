import type { ConnectOptions, TelemetryOptions, TlsSource } from "@danube-messaging/client";

export interface CommonOptions extends ConnectOptions<TlsSource>, TelemetryOptions {
  /** For patterns that are no topic names. Default `"default"`. */
  namespace?: string | undefined;
}

/** A result of a health indicator of `@nestjs/terminus`. */
export type DanubeHealth = Record<string, { status: "up" | "down"; reasons: string[] }>;

/** Marks requests whose reply may be an {@link Outcome}, and such replies. Other programs get and give plain JSON. */
export const outcomeAttribute = "x-nest-outcome";

/** All that the observable of a handler has given. */
export interface Outcome {
  values: unknown[];
  err?: unknown;
}

/** `route`: a pattern as Nest writes it, objects as JSON. Dots go too, which brokers before 0.17 refuse. */
export function topicOf(route: string, namespace: string = "default"): string {
  return /^\/[^/]+\/./.test(route) ? route : `/${namespace}/${route.match(/[\p{L}\d_-]+/gu)?.join("-") ?? ""}`;
}
