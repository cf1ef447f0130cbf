// Writes the table of docs/compatibility.md (what users notice of the version of a broker), or with "check" compares it. "hidden" prints what the
// client hides from them. The versions are those of src/protocol/features.ts.
// `node scripts/broker-table.ts` writes the tables; with `check` it fails where they say something else.
import { type Feature, features, type Range } from "../src/protocol/features.ts";
import { markdown, writtenTable } from "./written-table.ts";

interface Row {
  feature: Feature;
  /** The row is about brokers that do not do it. */
  without?: true;
  cells: [what: string, then: string];
}

const noticed: readonly Row[] = [
  {
    feature: "registry",
    cells: [
      "Schema registry: `danube.schemas`, versions of schemas, Avro, Protobuf, `double`",
      "A topic keeps the schema that it was created with: bytes, text, JSON or `int64` (as decimal digits). Other schemas arrive as bytes, with the warning `SCHEMA_DIFFERS`.",
    ],
  },
  {
    feature: "topicSchemaConfig",
    cells: ["`configureTopic`, `validationPolicy` and `topicConfig` of `danube.schemas`", "`UNSUPPORTED`"],
  },
  { feature: "listSubjects", cells: ["`danube.schemas.subjects`", "`UNSUPPORTED`"] },
  { feature: "keyShared", cells: ['`subscribe` with `type: "key-shared"`', "`UNSUPPORTED`"] },
  {
    feature: "routingKey",
    cells: ["The key of a message reaches consumers", "`key` chooses the partition and the order all the same."],
  },
  {
    feature: "redelivery",
    cells: [
      "A message that a consumer has left unacknowledged comes again when the consumer is back, or goes to the next one of its name",
      "The subscription gets nothing more, on 0.4.0 even if nothing was left. Run one process for each subscription, and upgrade before you restart it.",
    ],
  },
  {
    feature: "sharedBacklog",
    cells: [
      "A shared subscription of a reliable topic keeps messages while none of its consumers is connected",
      "They are lost, and `subscriptions` of `createProducer` is `UNSUPPORTED`. Use `exclusive`. For dead letters, keep a consumer of `dead-letters` running.",
    ],
  },
  {
    feature: "dispatchCompared",
    cells: [
      "`DISPATCH_MISMATCH` where the topic has another dispatch",
      "It is not noticed. Partitions are added only if `dispatch` is given.",
    ],
  },
  {
    feature: "reliableOptions",
    cells: [
      "Options of `reliable({ … })`",
      "They have no effect, with the warning `RETENTION_IGNORED`. Brokers have their own setting: `storage.local_retention`, before 0.9 `wal_cloud.wal.retention`.",
    ],
  },
  { feature: "apiKeys", cells: ["`apiKey`", "`UNSUPPORTED`. Use `token`."] },
  {
    feature: "bareAddress",
    without: true,
    cells: [
      "Proxy mode (`--connect-url`)",
      "A proxy that routes by the header `x-danube-broker-url`, and `gateway: true`.",
    ],
  },
  {
    feature: "standalone",
    cells: ["A single broker without a cluster (`--mode standalone`)", "A cluster of one broker."],
  },
  {
    feature: "intents",
    cells: [
      "Intents of new topics, `subscribe({ from })`, `cancel`, and [stored messages](administration.md#stored-messages)",
      "`UNSUPPORTED`",
    ],
  },
  {
    feature: "restartsServe",
    cells: ["A standalone broker serves its topics after a restart", "It takes no messages for them any more."],
  },
  {
    feature: "cursorTimer",
    cells: ["The backlog of `explain` is current", "It counts acknowledged messages until the cursor is next stored."],
  },
  {
    feature: "topicPaths",
    cells: [
      "Topic names with dots and more than two parts: `/default/orders.v1`, `/iot/sensors/heat`",
      "`INVALID_TOPIC`",
    ],
  },
  {
    feature: "adminWithClients",
    cells: [
      "[Administration](administration.md) at the URL that clients have",
      "It has a port of its own, 50051 by default.",
    ],
  },
];

const hidden: readonly Row[] = [
  {
    feature: "inlineSchema",
    cells: [
      "CreateProducer has the schema itself, and GetSchema of Discovery returns it",
      "sends it so. Without a schema it is Bytes, named `bytes_schema`.",
    ],
  },
  {
    feature: "ownRetention",
    without: true,
    cells: [
      "CreateProducer has a message for the dispatch; a reliable topic without retention becomes non-reliable",
      "always sends a retention. Default: 20 MB, until acknowledged, 86,400 s.",
    ],
  },
  {
    feature: "safeGetSchema",
    without: true,
    cells: [
      "Two to four GetSchema at once stop the broker for good",
      "asks one at a time, and only for `danube.schemas.ofTopic`. Another schema than the topic's is therefore not noticed.",
    ],
  },
  {
    feature: "schemaByNumber",
    without: true,
    cells: ["GetSchema does not find a version by the subject's number", "compares fingerprints only."],
  },
  {
    feature: "schemaNumbersApart",
    without: true,
    cells: [
      "Subjects that are registered at the same time get the same number; a new one is missing from GetLatestSchema for a moment",
      "asks again for what it has just registered.",
    ],
  },
  {
    feature: "shapeCompared",
    without: true,
    cells: [
      "A plain topic can be created beside partitions of its name",
      "asks for partitions (TopicPartitions) before it creates one.",
    ],
  },
  {
    feature: "errorTrailer",
    cells: [
      "The kind of a failure is in the trailer `error-message-bin`, and what is not found is INVALID_ARGUMENT",
      "translates it to the status that later brokers use.",
    ],
  },
  {
    feature: "bareAddress",
    cells: ["Lookups give `host:port` without a scheme", "uses the scheme of the URLs in `brokers`."],
  },
  {
    feature: "tokenAlone",
    cells: [
      "A token is the whole `authorization` header, without `Bearer`",
      "sends it without `Bearer` after it was refused with it.",
    ],
  },
  {
    feature: "topicWorkers",
    cells: ["Errors of SendMessage name a worker instead of a registry", "knows both texts."],
  },
  {
    feature: "nack",
    cells: [
      "Consumers can refuse a message (Nack)",
      "refuses none. It keeps the message, and gives it to the program again. Of a message that does not exist it tells whether the broker has a subscription.",
    ],
  },
  {
    feature: "missingIdRefused",
    without: true,
    cells: ["Ack and Nack without a message's id crash their handler", "always sends the id."],
  },
  {
    feature: "presentByStream",
    cells: [
      "A consumer without a stream gets nothing, and each new stream brings what is open; before, only the first one after a Subscribe",
      "subscribes before it opens a stream.",
    ],
  },
  {
    feature: "healthOfKnown",
    cells: [
      "HealthCheck says OK of a consumer whose client is gone",
      "asks ExplainConsumerStall whether another consumer has the stream. Without the right to that, it takes the stream now and then.",
    ],
  },
  {
    feature: "rightsOfKnown",
    cells: [
      "Consuming needs a right on the topic only; before, also one on the cluster",
      "asks for a stream before it subscribes, to see whether the right is missing.",
    ],
  },
  {
    feature: "producerOfTopic",
    cells: [
      "SendMessage first checks whether the producer is one of the topic",
      "has producers of its own for each topic.",
    ],
  },
  {
    feature: "leases",
    cells: [
      "Consumers can ask for more time for a message (ExtendVisibility)",
      "does so for messages that take long. Elsewhere it opens the stream anew.",
    ],
  },
  {
    feature: "tasks",
    cells: [
      "Reliable topics skip messages whose `x-danube-deadline-ms` is over or whose task was cancelled, which leaves gaps in the offsets",
      "takes no gap there for a loss.",
    ],
  },
  {
    feature: "softDispatch",
    cells: [
      "A producer that asks for non-reliable is accepted on a reliable topic",
      "asks for reliable, to learn which dispatch a topic has.",
    ],
  },
];

function versions({ from, to }: Range, without = false): string {
  if (without) {
    return from === undefined ? `after ${to}` : `before ${from}`;
  }
  return from === undefined ? `up to ${to}` : `from ${from}`;
}

const missing = Object.keys(features).filter(
  (name) => ![...noticed, ...hidden].some(({ feature }) => feature === name),
);
if (missing.length > 0) {
  throw new Error(`no table has a row for ${missing.join(", ")}`);
}
const cellsOf = (rows: typeof noticed) =>
  rows.map(({ feature, without, cells: [what, then] }) => [what, versions(features[feature], without), then]);
const table = writtenTable("docs/compatibility.md", "scripts/broker-table.ts");
const wanted = markdown(["Feature", "Brokers", "Other brokers"], cellsOf(noticed));
if (process.argv[2] === "hidden") {
  console.log(markdown(["What brokers do", "Brokers", "The client"], cellsOf(hidden)));
} else if (process.argv[2] !== "check") {
  table.write(wanted);
} else if (table.read() !== wanted) {
  throw new Error(
    "the table of broker versions is not what src/protocol/features.ts says: node scripts/broker-table.ts",
  );
}
