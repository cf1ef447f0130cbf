// Writes the feature table in docs/compatibility.md from src/testing/versions/features.ts. With `check`, fails if the
// table is out of date. With `hiddenRows`, prints the differences between broker versions that the client hides.
import { type Feature, features, type VersionRange } from "../src/testing/versions/features.ts";
import { openGeneratedTable, renderMarkdownTable } from "./generated-table.ts";

interface Row {
  feature: Feature;
  /** The row describes brokers that lack the feature. */
  isAbsent?: true;
  cells: [what: string, then: string];
}

const visibleRows: readonly Row[] = [
  { feature: "keyShared", cells: ['`subscribe` with `type: "key-shared"`', "`UNSUPPORTED`"] },
  {
    feature: "routingKey",
    cells: ["Consumers receive the message key", "`key` still controls routing and ordering."],
  },
  {
    feature: "redelivery",
    cells: [
      "Unacknowledged messages are redelivered when a consumer of the same name connects",
      "The subscription stalls. On 0.4.0, it stalls even if all messages were acknowledged. Run one process per subscription, and upgrade before you restart it.",
    ],
  },
  {
    feature: "sharedBacklog",
    cells: [
      "A shared subscription of a reliable topic keeps messages while it has no consumer",
      "The messages are lost, and the `subscriptions` option is `UNSUPPORTED`. Use `exclusive`. For dead letters, keep a consumer of `dead-letters` running.",
    ],
  },
  {
    feature: "dispatchCompared",
    cells: [
      "`DISPATCH_MISMATCH` if the topic has a different dispatch",
      "The mismatch is not detected. Adding partitions requires `dispatch`. `subscribe` detects it only on 0.6 or later.",
    ],
  },
  {
    feature: "reliableOptions",
    cells: [
      "Options of `reliable({ … })`",
      "Ignored, with the warning `RETENTION_IGNORED`. Configure `storage.local_retention` on the broker (before 0.9, `wal_cloud.wal.retention`).",
    ],
  },
  { feature: "apiKeys", cells: ["`apiKey`", "`UNSUPPORTED`. Use `token`."] },
  {
    feature: "bareAddress",
    isAbsent: true,
    cells: [
      "Proxy mode (`--connect-url`)",
      "Use a proxy that routes by the header `x-danube-broker-url`, and `gateway: true`.",
    ],
  },
  {
    feature: "standalone",
    cells: ["A single broker without a cluster (`--mode standalone`)", "Run a cluster of one broker."],
  },
  {
    feature: "intents",
    cells: [
      "Topic intents, `subscribe({ from })`, `cancel`, and [stored messages](administration.md#stored-messages)",
      "`UNSUPPORTED`",
    ],
  },
  {
    feature: "servesAfterRestart",
    cells: [
      "A standalone broker serves its topics after a restart",
      "After a restart, the broker rejects messages for its existing topics. A 0.15.1 broker usually [cannot restart](recovery.md#rejoin-a-broker).",
    ],
  },
  {
    feature: "cursorTimer",
    cells: [
      "The backlog in `explain` is up to date",
      "The backlog includes acknowledged messages until the cursor is next stored.",
    ],
  },
  {
    feature: "topicPaths",
    cells: [
      "Topic names with dots and more than two parts: `/default/orders.v1`, `/iot/sensors/heat`",
      "`INVALID_TOPIC`",
    ],
  },
  {
    feature: "adminOnClientPort",
    cells: [
      "[Administration](administration.md) on the client port",
      "The admin API has a separate port, 50051 by default.",
    ],
  },
];

const hiddenRows: readonly Row[] = [
  { feature: "registry", cells: ["Brokers have a schema registry", "rejects a registry from before 0.22."] },
  { feature: "topicSchemaConfig", cells: ["A topic's schema settings can be changed", "requires this for schemas."] },
  { feature: "listSubjects", cells: ["The registry lists its subjects", "requires this for schemas."] },
  { feature: "exactNames", cells: ["Topics are matched by their whole name", "accepts every name that brokers do."] },
  { feature: "oldRouting", cells: ["Topics are matched by a part of their name", "asks every broker for the owner."] },
  { feature: "adminRedirects", cells: ["The admin API redirects to a topic's owner", "follows the redirect."] },
  { feature: "closeConsumer", cells: ["Consumers can be closed, and expire", "lets its consumers expire."] },
  { feature: "oldConsumers", cells: ["Consumers stay registered until an unload", "reuses the consumer's name."] },
  {
    feature: "inlineSchema",
    cells: [
      "CreateProducer has the schema itself, and GetSchema of Discovery returns it",
      "sends the schema inline. The default is Bytes, named `bytes_schema`.",
    ],
  },
  {
    feature: "brokerRetention",
    isAbsent: true,
    cells: [
      "CreateProducer has a message for the dispatch; a reliable topic without retention becomes non-reliable",
      "always sends a retention. Default: 20 MB, until acknowledged, 86,400 s.",
    ],
  },
  {
    feature: "safeGetSchema",
    isAbsent: true,
    cells: [
      "Two to four concurrent GetSchema calls deadlock the broker",
      "serializes these calls, and makes them only for `danube.schemas.ofTopic`. A schema mismatch is therefore not detected.",
    ],
  },
  {
    feature: "schemaById",
    isAbsent: true,
    cells: ["GetSchema does not find a version by schema ID", "compares fingerprints only."],
  },
  {
    feature: "uniqueSchemaIds",
    isAbsent: true,
    cells: [
      "Subjects that are registered at the same time get the same ID; a new one is missing from GetLatestSchema for a moment",
      "reads a new registration back.",
    ],
  },
  {
    feature: "layoutCheck",
    isAbsent: true,
    cells: [
      "A plain topic can be created beside partitions of its name",
      "calls TopicPartitions before it creates a topic.",
    ],
  },
  {
    feature: "errorTrailer",
    cells: [
      "The kind of a failure is in the trailer `error-message-bin`, and a missing topic is INVALID_ARGUMENT",
      "translates it to the status that later brokers use.",
    ],
  },
  {
    feature: "bareAddress",
    cells: ["Lookups return `host:port` without a scheme", "uses the scheme of the URLs in `brokers`."],
  },
  {
    feature: "bareToken",
    cells: [
      "A token is the whole `authorization` header, without `Bearer`",
      "retries without `Bearer` after a rejection.",
    ],
  },
  {
    feature: "topicWorkers",
    cells: ["Errors of SendMessage name a worker instead of a registry", "recognizes both messages."],
  },
  {
    feature: "nack",
    cells: [
      "Consumers can nack a message",
      "redelivers locally instead. It nacks a nonexistent message to detect whether a subscription is loaded.",
    ],
  },
  {
    feature: "rejectsMissingId",
    isAbsent: true,
    cells: ["Ack and Nack without a message's id crash their handler", "always sends the id."],
  },
  {
    feature: "streamBasedPresence",
    cells: [
      "A consumer without a stream receives nothing, and every new stream redelivers unacknowledged messages, not only the first after a Subscribe",
      "subscribes before it opens a stream.",
    ],
  },
  {
    feature: "healthyIfRegistered",
    cells: [
      "HealthCheck returns OK for a disconnected consumer",
      "calls ExplainConsumerStall to see whether another consumer holds the stream. Without that permission, it periodically takes the stream.",
    ],
  },
  {
    feature: "topicScopedPermissions",
    cells: [
      "Consuming requires a permission only on the topic, not also on the cluster",
      "requests a stream before it subscribes, to detect a missing permission.",
    ],
  },
  {
    feature: "producerTopicCheck",
    cells: [
      "SendMessage first checks whether the producer belongs to the topic",
      "creates separate producers for each topic.",
    ],
  },
  {
    feature: "leases",
    cells: [
      "Consumers can extend a message's ack timeout (ExtendVisibility)",
      "extends it for slow handlers. On older brokers it reopens the stream.",
    ],
  },
  {
    feature: "tasks",
    cells: [
      "Reliable topics skip messages whose `x-danube-deadline-ms` has passed or whose task was canceled, which leaves gaps in the offsets",
      "does not treat gaps as losses.",
    ],
  },
  {
    feature: "softDispatch",
    cells: [
      "A producer that requests non-reliable dispatch is accepted on a reliable topic",
      "requests reliable dispatch to detect the topic's.",
    ],
  },
];

function formatVersions({ from, to }: VersionRange, isAbsent = false): string {
  if (isAbsent) {
    return from === undefined ? `after ${to}` : `before ${from}`;
  }
  return from === undefined ? `${to} and earlier` : `${from} or later`;
}

const missing = Object.keys(features).filter(
  (name) => ![...visibleRows, ...hiddenRows].some(({ feature }) => feature === name),
);
if (missing.length > 0) {
  throw new Error(`no table has a row for ${missing.join(", ")}`);
}
const cellsOf = (rows: typeof visibleRows) =>
  rows.map(({ feature, isAbsent, cells: [description, consequence] }) => [
    description,
    formatVersions(features[feature], isAbsent),
    consequence,
  ]);
const table = openGeneratedTable("docs/compatibility.md", "scripts/broker-table.ts");
const expected = renderMarkdownTable(["Feature", "Danube", "On other versions"], cellsOf(visibleRows));
if (process.argv[2] === "hidden") {
  console.log(renderMarkdownTable(["Broker behaviour", "Danube", "The client"], cellsOf(hiddenRows)));
} else if (process.argv[2] !== "check") {
  table.write(expected);
} else if (table.read() !== expected) {
  throw new Error(
    "the broker version table does not match src/testing/versions/features.ts; run node scripts/broker-table.ts",
  );
}
