import type { Code } from "@connectrpc/connect";
import type { ConnectOptions, Danube, DanubeErrorCode, SendOutcome } from "@danube-messaging/client";
import type { Arrivals } from "./arrivals.ts";
import type { Tamper, Wire } from "./wire.ts";

/** The RPCs that a producer calls. */
const producerRpcs = ["TopicLookup", "TopicPartitions", "CreateProducer", "SendMessage", "HealthCheck"] as const;

/** The schema registry RPCs. */
export const registryRpcs = [
  "RegisterSchema",
  "GetSchema",
  "GetLatestSchema",
  "ListVersions",
  "CheckCompatibility",
  "DeleteSchemaVersion",
  "DeleteSubject",
  "SetCompatibilityMode",
  "ConfigureTopicSchema",
  "UpdateTopicValidationPolicy",
  "GetTopicSchemaConfig",
  "ListSubjects",
] as const;

/** The RPCs that a subscription calls. */
const consumerRpcs = ["Subscribe", "ReceiveMessages", "Ack"] as const;

export type Rpc = (typeof producerRpcs)[number] | (typeof registryRpcs)[number] | (typeof consumerRpcs)[number];
export const allRpcs: readonly Rpc[] = [...producerRpcs, ...registryRpcs, ...consumerRpcs];

/** The broker configurations, which scripts/real/setups.ts defines. */
export const setups = [
  "standalone",
  "cluster",
  "secure",
  "no-jwt",
  "no-auto-create",
  "policies",
  "no-quorum",
  "no-wal",
] as const;

export type Setup = (typeof setups)[number];

/** Returns the setups that a row's `provoke` works in. */
export function setupsOf(row: ErrorRow): readonly Setup[] {
  return row.setups ?? ["standalone", "cluster"];
}

/**
 * How the client reacts to a response: fail immediately, retry the same call a few times, or repeat the lookup and
 * retry until the timeout.
 */
type Recovery = "none" | "few" | "time";

/** A broker response and the expected client behaviour. */
export interface ErrorRow {
  /** Stable, unique ID. */
  id: string;
  /** The RPCs that can return this response. */
  rpcs: readonly Rpc[];
  /** The condition that causes the response. */
  when: string;
  /** The gRPC status: 0 for a successful response, or 1 (set by the client's runtime) if no status was received. */
  status: Code | 0;
  /** The broker's status message. `…` stands for names and numbers. */
  message: string;
  /**
   * The error that the caller receives if the response persists; omitted if the call succeeds. `outcome` applies to
   * SendMessage. A rejected Ack fails no call; the message is redelivered.
   */
  error?: { code: DanubeErrorCode; outcome?: SendOutcome };
  recovery: Recovery;
  /** Whether the failure that `provoke` causes ends by itself, so that the call needs time to succeed. */
  isTemporary?: true;
  /** The setups that `provoke` works in. Default: standalone and cluster. */
  setups?: readonly Setup[];
  /** Triggers the response through the client's API, in some cases by modifying requests in flight. */
  provoke?: Provoke;
  /** Why the response was not reproduced on a real broker. Required for rows without `provoke`. */
  embeddedOnlyReason?: string;
  /** Why the embedded broker returns the response only through fault injection. */
  onDemand?: string;
}

export type Provoke = (context: RowContext, rpc: Rpc) => Promise<Attempt>;

/** A call under test. */
export interface Attempt {
  result: Promise<unknown>;
  /** Whether the failure ends before the timeout, so that the call must succeed. */
  passes: boolean;
  /** Number of client operations that the recorded calls belong to. Default: 1. */
  calls?: number;
  /** The message that was sent, and where to check its arrival. */
  sent?: { text: string; arrivals: Arrivals };
}

export interface RowContext {
  readonly urls: readonly string[];
  readonly broker: "embedded" | "real";
  readonly setup: Setup;
  /** The recorded calls of the client under test. */
  readonly wire: Wire;
  /** Creates a client under test. `tampers` modify its calls in flight. */
  connect(tampers?: readonly Tamper[], options?: Partial<ConnectOptions>): Danube;
  /** Creates a helper client, whose calls are not recorded. */
  other(): Danube;
  /** Returns a unique name. */
  topic(label?: string): string;
  subject(label?: string): string;
  /** Reads `topic` from now on. The topic must exist. */
  read(topic: string): Promise<Arrivals>;
  /** A token with all permissions, one with none, and one that has been revoked. */
  readonly tokens: { all: string; nothing: string; revoked: string };
  /** A topic and a subject that were created before the setup's failure began. */
  readonly persistent: { topic: string; subject: string };
  /** Operator actions. */
  readonly admin: Admin;
  /** Signals that the call under test is about to start. Fault injection begins at this point. */
  armed(): void;
}

export interface Admin {
  /** `danube topic unload`. */
  unload(topic: string): Promise<void>;
  /** `danube topic delete`. */
  remove(topic: string): Promise<void>;
}
