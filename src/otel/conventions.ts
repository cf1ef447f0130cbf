import { isDanubeError } from "../errors.ts";

// What OpenTelemetry's conventions for messaging have (1.44.0, in development), and what is said beside them, below `messaging.danube`.

/** The name and version of this library: for tracers and meters. */
export const scope = [
  "@danube-messaging/client",
  undefined,
  { schemaUrl: "https://opentelemetry.io/schemas/1.44.0" },
] as const;

/** The limits of the buckets of durations, in seconds. */
export const bounds: readonly number[] = [0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10];

/** The same for the ages of messages, which a backlog raises to hours. */
export const ageBounds: readonly number[] = [0.01, 0.05, 0.25, 1, 5, 15, 60, 300, 900, 3_600, 21_600, 86_400];

/** Where something happens. */
export interface Place {
  /** The topic, without the partition. */
  topic?: string | undefined;
  subscription?: string | undefined;
}

/** For spans and metrics. */
export function placeAttributes({ topic, subscription }: Place): Record<string, string> {
  return {
    "messaging.system": "danube",
    ...(topic !== undefined && { "messaging.destination.name": topic }),
    ...(subscription !== undefined && { "messaging.destination.subscription.name": subscription }),
  };
}

// There are few brokers, and many messages.
const servers = new Map<string, Record<string, string | number>>();

/** For spans and metrics: the broker that has a URL. */
export function serverAttributes(url: string): Record<string, string | number> {
  let attributes = servers.get(url);
  if (!attributes) {
    attributes = serverIn(url);
    servers.set(url, attributes);
  }
  return attributes;
}

function serverIn(url: string): Record<string, string | number> {
  if (!URL.canParse(url)) {
    return { "server.address": url };
  }
  const { protocol, hostname, port } = new URL(url);
  return {
    "server.address": hostname.replace(/^\[(.*)\]$/, "$1"),
    "server.port": port === "" ? (protocol === "https:" ? 443 : 80) : Number(port),
  };
}

/** Of few values, as metrics want it. */
export function errorType(reason: unknown): string {
  try {
    return isDanubeError(reason) ? reason.code : reason instanceof Error ? String(reason.name) : "_OTHER";
  } catch {
    // A handler can throw an object that throws when it is inspected.
    return "_OTHER";
  }
}

/** Their texts repeat what functions of the program have said. */
const quoting: ReadonlySet<string> = new Set(["SCHEMA_REJECTED", "HANDLER_FAILED", "UNSUPPORTED"]);

/** What may be told of an error beside its type. The words of others may have parts of a payload in them: those of `JSON.parse` do. */
export function errorWords(reason: unknown): string | undefined {
  return isDanubeError(reason) && !quoting.has(reason.code) ? reason.message : undefined;
}
