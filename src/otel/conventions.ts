import { isDanubeError } from "../errors.ts";

// Follows the OpenTelemetry semantic conventions for messaging (1.44.0, status: development). Names that the
// conventions do not define are in the `messaging.danube` namespace.

/** The instrumentation scope for tracers and meters. */
export const scope = [
  "@danube-messaging/client",
  undefined,
  { schemaUrl: "https://opentelemetry.io/schemas/1.44.0" },
] as const;

/** Histogram bucket boundaries for durations, in seconds. */
export const durationBuckets: readonly number[] = [
  0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10,
];

/** Histogram bucket boundaries for message ages, in seconds. A backlog can make messages hours old. */
export const ageBuckets: readonly number[] = [0.01, 0.05, 0.25, 1, 5, 15, 60, 300, 900, 3_600, 21_600, 86_400];

/**
 * The number of attribute sets that each table remembers, because names may be generated without end. By default, the
 * SDK exports only 2,000 series per metric.
 */
export const maxSeries = 10_000;

/** The topic and subscription of an operation. */
export interface MessagingDestination {
  /** The topic name, without a partition suffix. */
  topic?: string | undefined;
  subscription?: string | undefined;
}

/** The destination attributes for spans and metrics. */
export function destinationAttributes({ topic, subscription }: MessagingDestination): Record<string, string> {
  return {
    "messaging.system": "danube",
    ...(topic !== undefined && { "messaging.destination.name": topic }),
    ...(subscription !== undefined && { "messaging.destination.subscription.name": subscription }),
  };
}

/** The `server.*` attributes for a broker URL. */
export function serverAttributes(url: string): Record<string, string | number> {
  if (!URL.canParse(url)) {
    return { "server.address": url };
  }
  const { protocol, hostname, port } = new URL(url);
  return {
    "server.address": hostname.replace(/^\[(.*)\]$/, "$1"),
    "server.port": port === "" ? (protocol === "https:" ? 443 : 80) : Number(port),
  };
}

/** Returns the `error.type` attribute for an error. Metrics require this value to have low cardinality. */
export function errorType(reason: unknown): string {
  try {
    return isDanubeError(reason) ? reason.code : reason instanceof Error ? String(reason.name) : "_OTHER";
  } catch {
    // A handler can throw an object that throws when it is inspected.
    return "_OTHER";
  }
}

/** The error codes whose messages may quote errors thrown by application code. */
const sensitiveCodes: ReadonlySet<string> = new Set(["SCHEMA_REJECTED", "HANDLER_FAILED", "UNSUPPORTED"]);

/** Returns the error message if it is safe to record. Some messages, such as `JSON.parse` errors, quote the payload. */
export function safeErrorMessage(reason: unknown): string | undefined {
  return isDanubeError(reason) && !sensitiveCodes.has(reason.code) ? reason.message : undefined;
}
