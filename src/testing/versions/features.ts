// Broker behaviours that differ between versions, each with its own version range. A protocol version ("generation") is
// only a name for ranges that coincide. The client never checks a version number: it detects behaviour, or sends
// requests that all versions accept. The embedded broker uses this table to emulate a version, and tests use it to
// select their cases.

/** A broker version, with only as many parts as needed: `"0.4"`, `"0.7.1"`. */
export type Version = `0.${number}` | `0.${number}.${number}`;

/** An inclusive range of versions. If a bound is omitted, the range is unbounded on that side. */
export interface VersionRange {
  readonly from?: Version;
  readonly to?: Version;
}

export type Feature =
  | "reliableOptions"
  | "inlineSchema"
  | "safeGetSchema"
  | "registry"
  | "schemaById"
  | "uniqueSchemaIds"
  | "dispatchCompared"
  | "brokerRetention"
  | "layoutCheck"
  | "errorTrailer"
  | "bareAddress"
  | "apiKeys"
  | "bareToken"
  | "standalone"
  | "nack"
  | "redelivery"
  | "sharedBacklog"
  | "topicWorkers"
  | "routingKey"
  | "keyShared"
  | "topicSchemaConfig"
  | "listSubjects"
  | "leases"
  | "tasks"
  | "intents"
  | "softDispatch"
  | "adminOnClientPort"
  | "rejectsMissingId"
  | "streamBasedPresence"
  | "healthyIfRegistered"
  | "topicPaths"
  | "producerTopicCheck"
  | "topicScopedPermissions"
  | "servesAfterRestart"
  | "cursorTimer"
  | "exactNames"
  | "closeConsumer"
  | "adminRedirects"
  | "oldConsumers"
  | "oldRouting";

export const features: Readonly<Record<Feature, VersionRange>> = {
  /** The dispatch field of CreateProducer is a message that includes the retention of a reliable topic. */
  reliableOptions: { to: "0.4" },
  /** CreateProducer carries the schema itself. The topic stores it, and GetSchema returns it. */
  inlineSchema: { to: "0.5" },
  /** Concurrent GetSchema calls are safe. In earlier versions, a few concurrent calls deadlock the broker. */
  safeGetSchema: { from: "0.5" },
  /** CreateProducer refers to a subject of the schema registry. */
  registry: { from: "0.6" },
  /** The registry's GetSchema finds a version by schema ID. */
  schemaById: { from: "0.6.1" },
  /** Subjects that are registered concurrently get distinct schema IDs. */
  uniqueSchemaIds: { from: "0.8" },
  /** A producer is rejected if its dispatch mode differs from the topic's. */
  dispatchCompared: { from: "0.5" },
  /** The dispatch field of CreateProducer is an enum, and retention is part of the broker configuration. */
  brokerRetention: { from: "0.5" },
  /** A non-partitioned and a partitioned topic cannot share a name. */
  layoutCheck: { from: "0.6.2" },
  /** The error type is sent in the `error-message-bin` trailer, and a missing topic is reported as INVALID_ARGUMENT. */
  errorTrailer: { to: "0.7.1" },
  /** Lookups return a single address. A broker reports its own address as `host:port`, without a scheme. */
  bareAddress: { to: "0.7.2" },
  /** Authenticate exchanges an API key for a JWT. */
  apiKeys: { to: "0.10" },
  /** The authorization header is the bare token, without `Bearer`. */
  bareToken: { to: "0.10" },
  /** A broker can run with `--mode standalone`, and then serves new topics immediately. */
  standalone: { from: "0.14" },
  /** Consumers can nack a message. */
  nack: { from: "0.10" },
  /** Unacknowledged messages are redelivered when the consumer, or another consumer with the same name, reconnects. */
  redelivery: { from: "0.5" },
  /** A shared subscription retains messages that are published while it has no connected consumer. */
  sharedBacklog: { from: "0.10" },
  /** Topics are managed by workers, and SendMessage error messages mention these workers. */
  topicWorkers: { to: "0.7" },
  /** Messages carry their key to consumers. */
  routingKey: { from: "0.12" },
  /** Key-shared subscriptions are supported. */
  keyShared: { from: "0.12" },
  /** Topics are bound to a subject, and their validation settings can be read and changed. */
  topicSchemaConfig: { from: "0.6.1" },
  /** The registry lists its subjects. */
  listSubjects: { from: "0.14.1" },
  /** A consumer can extend the acknowledgement deadline of a message (ExtendVisibility). */
  leases: { from: "0.17" },
  /** Reliable topics skip expired and canceled messages (CancelTaskTree), and store checkpoints (ReportProgress). */
  tasks: { from: "0.17" },
  /** An administrator can specify the intent of a new topic, from which the broker chooses its settings. */
  intents: { from: "0.17" },
  /** A non-reliable producer is accepted on a reliable topic. */
  softDispatch: { from: "0.17" },
  /** The admin API is served on the client port. Earlier versions use a separate port. */
  adminOnClientPort: { from: "0.17" },
  /**
   * Ack and Nack requests without a message ID are rejected. In earlier versions, they crash the broker's request
   * handler.
   */
  rejectsMissingId: { from: "0.17" },
  /**
   * A consumer is connected while its stream is open, and each new stream redelivers unacknowledged messages. In
   * earlier versions, it is connected from Subscribe onwards, and only the first stream after Subscribe redelivers.
   */
  streamBasedPresence: { from: "0.17" },
  /**
   * HealthCheck returns OK for every known consumer. Earlier versions return OK only while the consumer is connected.
   */
  healthyIfRegistered: { from: "0.17" },
  /**
   * Topic names may contain dots and more than two segments. A name with a single segment belongs to the `default`
   * namespace.
   */
  topicPaths: { from: "0.17" },
  /** SendMessage first checks that the producer belongs to the topic. */
  producerTopicCheck: { from: "0.16" },
  /**
   * Consumers need a permission only on the topic. ReceiveMessages checks the permission if the broker knows the
   * consumer. Earlier versions require a cluster-wide permission.
   */
  topicScopedPermissions: { from: "0.17" },
  /** A standalone broker serves its topics after a restart. */
  servesAfterRestart: { from: "0.18" },
  /** Cursors are stored periodically, so the backlog that ExplainConsumerStall reports is up to date. */
  cursorTimer: { from: "0.18" },
  /** Topic names are compared exactly, and only a suffix of `-part-` and digits marks a partition. */
  exactNames: { from: "0.23" },
  /** Consumers behave as in Danube 0.23, including CloseConsumer. Selects the tests that `oldConsumers` rules out. */
  closeConsumer: { from: "0.23" },
  /** The admin API redirects requests to the owner or the leader, and has the other behaviours of Danube 0.23. */
  adminRedirects: { from: "0.23" },
  // The last two differ from Danube 0.23 in several ways, which were changed in various releases from 0.17 on. The
  // embedded broker emulates all of them up to its generation "0.19".
  /**
   * Consumers are never closed, never expire, and keep their first key filters. There are no initial positions or
   * delivery counts. A subscription reads its failure policy only when it is loaded.
   */
  oldConsumers: { to: "0.19" },
  /**
   * Owners and partitions are matched by a part of their name. Calls for a moved or deleted topic do not fail with
   * UNAVAILABLE, and an unloaded non-reliable topic gets no new owner.
   */
  oldRouting: { to: "0.19" },
};

/** Whether brokers of `version` have the feature. */
export function hasFeature(version: Version, feature: Feature): boolean {
  return isWithin(version, features[feature]);
}

export function isWithin(version: Version, { from, to }: VersionRange): boolean {
  return (from === undefined || compare(version, from) >= 0) && (to === undefined || compare(version, to) <= 0);
}

/** Compares two versions on the components that both have, so a bound of `"0.4"` covers every 0.4.x release. */
function compare(a: Version, b: Version): number {
  const left = a.split(".").map(Number);
  const right = b.split(".").map(Number);
  for (let i = 0; i < Math.min(left.length, right.length); i++) {
    const difference = (left[i] as number) - (right[i] as number);
    if (difference !== 0) {
      return difference;
    }
  }
  return 0;
}
