// What brokers do in different ways, with the versions that do it: each has a range of its own, so that "generation" is
// only a name for those that go together. The client asks for none of it by number: it notices what a broker does, or
// sends what all of them take. The embedded broker plays a version by this table, and the tests choose by it what they ask.

/** A broker's version, as far as it matters: `"0.4"`, `"0.7.1"`. */
export type Version = `0.${number}` | `0.${number}.${number}`;

/** From the first to the last version that does it, both included; without a bound: from the oldest, to the newest. */
export interface Range {
  readonly from?: Version;
  readonly to?: Version;
}

export type Feature =
  | "reliableOptions"
  | "inlineSchema"
  | "safeGetSchema"
  | "registry"
  | "schemaByNumber"
  | "schemaNumbersApart"
  | "dispatchCompared"
  | "ownRetention"
  | "shapeCompared"
  | "errorTrailer"
  | "bareAddress"
  | "apiKeys"
  | "tokenAlone"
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
  | "adminWithClients"
  | "missingIdRefused"
  | "presentByStream"
  | "healthOfKnown"
  | "topicPaths"
  | "producerOfTopic"
  | "rightsOfKnown"
  | "restartsServe"
  | "cursorTimer";

export const features: Readonly<Record<Feature, Range>> = {
  /** CreateProducer has a message for the dispatch, with how long a reliable topic keeps its messages. */
  reliableOptions: { to: "0.4" },
  /** CreateProducer has the schema itself, which the topic keeps; GetSchema tells it. */
  inlineSchema: { to: "0.5" },
  /** Several GetSchema at once do no harm; in earlier ones a few stop the broker for good. */
  safeGetSchema: { from: "0.5" },
  /** CreateProducer names a subject of the schema registry. */
  registry: { from: "0.6" },
  /** GetSchema of the registry finds a version by its subject's number. */
  schemaByNumber: { from: "0.6.1" },
  /** Subjects that are registered at the same time get numbers of their own. */
  schemaNumbersApart: { from: "0.8" },
  /** A producer that asks for another dispatch than the topic's is refused. */
  dispatchCompared: { from: "0.5" },
  /** CreateProducer has a mere number for the dispatch, and how long a reliable topic keeps its messages is the brokers' own. */
  ownRetention: { from: "0.5" },
  /** A plain topic beside partitions of its name is refused, and the other way round. */
  shapeCompared: { from: "0.6.2" },
  /** Failures have their kind in the trailer `error-message-bin`; one that is not found is INVALID_ARGUMENT. */
  errorTrailer: { to: "0.7.1" },
  /** Lookups give one address; that of the broker itself is `host:port` without a scheme. */
  bareAddress: { to: "0.7.2" },
  /** Authenticate gives a JWT for an API key. */
  apiKeys: { to: "0.10" },
  /** A token is the whole of the authorization header, without `Bearer`. */
  tokenAlone: { to: "0.10" },
  /** A broker can be alone (`--mode standalone`): new topics are served at once. */
  standalone: { from: "0.14" },
  /** Consumers can refuse a message. */
  nack: { from: "0.10" },
  /** What a consumer has left unacknowledged comes again when it is back, or goes to the next one of its name. */
  redelivery: { from: "0.5" },
  /** A shared subscription keeps what is published while none of its consumers is there. */
  sharedBacklog: { from: "0.10" },
  /** Topics are kept by workers, as errors of SendMessage say. */
  topicWorkers: { to: "0.7" },
  /** Messages carry their key to consumers. */
  routingKey: { from: "0.12" },
  /** Consumers can share a subscription by keys. */
  keyShared: { from: "0.12" },
  /** Topics are tied to a subject, and can be asked and told what their messages are checked for. */
  topicSchemaConfig: { from: "0.6.1" },
  /** The registry lists its subjects. */
  listSubjects: { from: "0.14.1" },
  /** A consumer can ask for more time for a message: ExtendVisibility. */
  leases: { from: "0.17" },
  /** Reliable topics skip messages whose deadline is over, or whose task was cancelled (CancelTaskTree), and keep checkpoints (ReportProgress). */
  tasks: { from: "0.17" },
  /** An administrator can say what a new topic is for, and the broker chooses its settings. */
  intents: { from: "0.17" },
  /** A producer that asks for non-reliable is accepted on a reliable topic, too. */
  softDispatch: { from: "0.17" },
  /** The calls for administration are answered where clients connect; before, at a port of their own. */
  adminWithClients: { from: "0.17" },
  /** Ack and Nack without a message's id are refused; earlier ones crash their handler. */
  missingIdRefused: { from: "0.17" },
  /**
   * A consumer is there while its stream is open, and each new stream brings what is open; before, it is there from Subscribe on, and only the first
   * stream after a Subscribe brings that.
   */
  presentByStream: { from: "0.17" },
  /** HealthCheck says OK of every consumer that the broker knows; before, only while its client is there. */
  healthOfKnown: { from: "0.17" },
  /** Topic names have dots, and more than two parts; those of one part are in the namespace `default`. */
  topicPaths: { from: "0.17" },
  /** SendMessage looks first whether the producer is one of the topic. */
  producerOfTopic: { from: "0.16" },
  /** Consumers need a right on the topic only, and ReceiveMessages asks for it where it knows the consumer; before, for one on the cluster. */
  rightsOfKnown: { from: "0.17" },
  /** A standalone broker serves its topics after a restart. */
  restartsServe: { from: "0.18" },
  /** A timer stores cursors, so the backlog of ExplainConsumerStall is current. */
  cursorTimer: { from: "0.18" },
};

/** Whether brokers of `version` do it. */
export function has(version: Version, feature: Feature): boolean {
  return isWithin(version, features[feature]);
}

export function isWithin(version: Version, { from, to }: Range): boolean {
  return (from === undefined || compare(version, from) >= 0) && (to === undefined || compare(version, to) <= 0);
}

/** `"0.4"` as a bound means all of 0.4: only as many parts are compared as both have. */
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
