// A random scenario is plain data, so that it can be shrunk, stored and replayed. Stored scenarios may omit the
// optional fields.
import type { LinkShape } from "../harness/link.ts";
import type { OutageKind } from "../harness/token-service.ts";

export interface Scenario {
  /** Seeds the randomness inside the processes, such as backoff jitter. */
  seed: number;
  cluster: ClusterSpec;
  topic: TopicSpec;
  publishers: PublisherSpec[];
  /** Each service has its own subscription to the topic. */
  services: ServiceSpec[];
  requester: RequesterSpec | null;
  script?: ScriptSpec | null;
  events: ScenarioEvent[];
}

export interface ClusterSpec {
  brokers: number;
  /** Whether the brokers have all known bugs. */
  bugs: boolean;
  /** `null` if the brokers require no token. */
  tokenLifetimeS: number | null;
  /** Whether clients connect through a proxy that responds with UNAVAILABLE for a dead broker, as Envoy does. */
  proxy?: boolean;
}

export interface TopicSpec {
  dispatch: "reliable" | "non-reliable";
  /** 0 if the topic is not partitioned. */
  partitions: number;
  hasSchema: boolean;
}

export interface PublisherSpec {
  link: LinkName;
  /** A `"per-message"` publisher creates and closes a producer for each message, like a serverless function. */
  lifetime: "long" | "lazy" | "per-message";
  order: "partition" | "key" | "none";
  maxInFlight?: number;
  resend: "always" | "never";
  deduplicate: boolean;
  /** Whether the producer lists the services in its `subscriptions` option. */
  listsSubscriptions: boolean;
  timeoutS: number;
  /** Whether it keeps its rate during an outage, instead of awaiting `ready()`. Its link can carry that rate. */
  isSteady?: boolean;
  messages: number;
  intervalMs: number;
  bytes: number;
  /** Number of distinct keys. With 0, messages have no key. */
  keys: number;
  /** The time to live of every third message. */
  ttlS: number | null;
  /** If set, messages have a `deduplicationId`, and every other one is sent again after this time, as by an outbox. */
  resendAfterS: number | null;
}

export interface ServiceSpec {
  link: LinkName;
  type: "shared" | "exclusive" | "failover" | "key-shared";
  replicas: number;
  admin: boolean;
  /** With `"failing"`, every dead-letter publish is rejected. */
  deadLetter: boolean | "failing";
  reader: "run" | "loop";
  concurrency: number;
  order: "key" | "partition" | "none";
  /** The duration of a slow job. Other jobs take no time. */
  slowJobMs: number;
  /** Number of slow jobs. They are the first messages of each publisher, or every tenth if `spread` is set. */
  slowJobs: number;
  spread: boolean;
  /** What happens to every seventh message: one failed attempt, or enough to exhaust the retries. */
  failures: "none" | "transient" | "persistent";
}

export interface RequesterSpec {
  link: LinkName;
  requests: number;
  intervalMs: number;
  timeoutS: number;
  /** The time that the service needs to reply. */
  replyMs: number;
}

/** A function or script that creates its own topic, with listed subscriptions, and exits after a few messages. */
export interface ScriptSpec {
  link: LinkName;
  atS: number;
  /** How many processes run it, one after another. */
  runs: number;
  /** If set, another process starts this long after the first, and the topic moves after the last run. */
  replicaAfterMs?: number;
  isLazy: boolean;
  /** Whether it calls `ready()` a second before its first send. */
  warmsUp: boolean;
  partitions: number;
  subscriptions: number;
  admin: boolean;
  /** It awaits each send, or starts all of them and then closes or flushes, or pipes them to `writable()`. */
  style: "await" | "close" | "flush" | "stream";
  messages: number;
  /** The pause after each awaited send. */
  intervalMs: number;
  createTimeoutMs: number | null;
  sendTimeoutMs: number | null;
  /** The time after which the signal of each send aborts. */
  abortAfterMs?: number | null;
  disruption: ScriptDisruption | null;
}

/** Strikes after the process has run `step` timer and I/O callbacks. */
export type ScriptDisruption = { step: number } & (
  | { kind: "close"; timeoutMs: number | null }
  | { kind: "abort"; afterMs?: number }
  | { kind: "freeze"; forS: number }
  | { kind: "kill" }
);

/** Indexes such as `service` wrap around, so that an event stays valid while its scenario shrinks. */
export type ScenarioEvent = { atS: number } & (Operation | Fault);

/** Routine operations. An application that sees only these counts as healthy. */
type Operation =
  /** Replaces each replica in turn. The old replica begins to stop `overlapMs` after the new one has started. */
  | { kind: "deploy"; service: number; overlapMs: number; stopTimeoutS: number; times: number }
  /** Adds a partition, and publishes to it. */
  | { kind: "grow" };

type Fault =
  | { kind: "move"; partition: number; drainMs?: number }
  | { kind: "kill-broker"; partition: number; forS: number; times: number }
  | { kind: "suspend-broker"; partition: number; forS: number }
  /** The brokers respond to every call except SendMessage, as with a hung disk. */
  | { kind: "block-sends" | "drain-topic"; forS: number }
  | { kind: "crash-replica"; service: number; forS: number }
  | { kind: "pause-process"; process: number; forS: number }
  | { kind: "hang-link"; process: number; forS: number }
  | { kind: "reset-link"; process: number; times: number }
  | { kind: "drop-link"; process: number }
  | { kind: "token-outage"; outage: OutageKind; forS: number };

export type LinkName = "lan" | "wan" | "dsl" | "mobile";

export const links: Readonly<Record<LinkName, LinkShape>> = {
  lan: {},
  wan: { rttMs: 150, upMbit: 100, downMbit: 100 },
  dsl: { rttMs: 40, upMbit: 1, downMbit: 8 },
  mobile: { rttMs: 300, upMbit: 1, downMbit: 1 },
};

/** An upper bound on the round-trip time of an idle link. */
export function roundTripMs(link: LinkName): number {
  return links[link].rttMs ?? 1;
}

export function isFault({ kind }: ScenarioEvent): boolean {
  return kind !== "deploy" && kind !== "grow";
}

/** Whether one consumer at a time receives all messages of a partition. */
export function isExclusive({ type }: ServiceSpec): boolean {
  return type === "exclusive" || type === "failover";
}
