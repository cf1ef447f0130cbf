import { Code } from "@connectrpc/connect";
import type { StreamMessage } from "../../../../gen/danube/danube_api_pb.ts";
import { sending, sendUntilRejected } from "../calls.ts";
import type { ErrorRow, Provoke } from "../row.ts";
import { changed, once } from "../wire.ts";

// SendMessage, except for schema errors.

type MessageIdPart = NonNullable<StreamMessage["msgId"]>;

/** Sends one message, with a modified message ID on the first attempt. */
const sendWithWrongId = (change: (id: MessageIdPart) => void): Provoke => {
  const tamper = changed<StreamMessage>("SendMessage", ({ msgId }) => msgId && change(msgId));
  return (context) => sending(context, [once(tamper)]);
};

/** The stream ends without a status. The error message depends on the runtime. */
const crashed = {
  status: Code.Canceled,
  message: "…",
  error: { code: "UNAVAILABLE", outcome: "unknown" },
  recovery: "time",
} as const;

const noBuffer = "requires a write buffer (Valkey)";

export const sendRows: ErrorRow[] = [
  {
    id: "send-unknown-producer",
    rpcs: ["SendMessage"],
    when: "the producer is unknown after a broker restart, topic move or topic deletion",
    status: Code.NotFound,
    message: "The producer with id … does not exist",
    error: { code: "UNAVAILABLE", outcome: "rejected" },
    recovery: "time",
    provoke: sendWithWrongId((id) => (id.producerId = 99n)),
  },
  {
    id: "send-deleted",
    rpcs: ["SendMessage"],
    when: "the topic was deleted; the client recreates it",
    status: Code.NotFound,
    message: "The producer with id … does not exist",
    error: { code: "UNAVAILABLE", outcome: "rejected" },
    recovery: "time",
    setups: ["cluster"],
    async provoke(context) {
      const topic = context.topic();
      const { send } = await context.connect().createProducer({ topic, dispatch: "reliable" });
      await context.admin.remove(topic);
      return { result: (await sendUntilRejected(context, send)).result, passes: true };
    },
    onDemand: "this setup cannot delete topics",
  },
  {
    id: "send-gone",
    rpcs: ["SendMessage"],
    when: "a standalone broker still has the producer of a deleted topic; the client recreates the topic",
    status: Code.PermissionDenied,
    message: "Unable to publish the message: Topic … not found in registry",
    error: { code: "UNAVAILABLE", outcome: "rejected" },
    recovery: "time",
    setups: ["standalone"],
    async provoke(context) {
      const topic = context.topic();
      const { send } = await context
        .connect([], { backoff: () => 1_000 })
        .createProducer({ topic, dispatch: "reliable" });
      await context.admin.remove(topic);
      const failed = context.wire.failed("SendMessage");
      const result = send("the message");
      // A reader receives only later messages, so recreate the topic and start reading during the first backoff.
      await failed;
      await context.other().createProducer({ topic, dispatch: "reliable", name: "other" });
      return { result, passes: true, sent: { text: "the message", arrivals: await context.read(topic) } };
    },
    onDemand: "this setup cannot delete topics",
  },
  {
    id: "send-not-attached",
    rpcs: ["SendMessage"],
    when: "the producer belongs to a topic that was deleted and recreated",
    status: Code.PermissionDenied,
    message: "Unable to publish the message: the producer with id … is not attached to topic name: …",
    error: { code: "UNAVAILABLE", outcome: "rejected" },
    recovery: "time",
    setups: ["standalone"],
    async provoke(context) {
      const topic = context.topic();
      const { send } = await context.connect().createProducer({ topic, dispatch: "reliable" });
      await context.admin.remove(topic);
      await context.other().createProducer({ topic, dispatch: "reliable", name: "other" });
      const arrivals = await context.read(topic);
      return { result: send("the message"), passes: true, sent: { text: "the message", arrivals } };
    },
    onDemand: "this setup cannot delete topics",
  },
  {
    id: "send-other-topic",
    rpcs: ["SendMessage"],
    when: "the producer belongs to another topic",
    status: Code.PermissionDenied,
    message: "Unable to publish the message: the producer with id … is not attached to topic name: …",
    error: { code: "UNAVAILABLE", outcome: "rejected" },
    recovery: "time",
    setups: ["standalone"],
    async provoke(context) {
      const other = context.topic("other");
      const ids: bigint[] = [];
      const listen = changed<StreamMessage>("SendMessage", ({ msgId }) => ids.push(msgId?.producerId ?? 0n));
      const listening = context.connect([once(listen)]);
      await (await listening.createProducer({ topic: other, dispatch: "reliable" })).send("x");
      return sendWithProducerId(ids[0] as bigint)(context, "SendMessage");
    },
  },
  {
    id: "send-draining",
    rpcs: ["SendMessage"],
    when: "the topic is being unloaded",
    status: Code.PermissionDenied,
    message: "Unable to publish the message: Topic … is draining or closed; retry lookup/moved",
    error: { code: "UNAVAILABLE", outcome: "rejected" },
    recovery: "time",
    setups: ["cluster"],
    async provoke(context) {
      // The broker drains for only a few milliseconds, so a send must be in flight at that moment.
      for (let turn = 0; ; turn++) {
        const topic = context.topic(`t${turn}`);
        const { send } = await context.connect().createProducer({ topic, dispatch: "reliable" });
        const arrivals = await context.read(topic);
        // A subscription without any acknowledgement loses its position when the topic moves.
        await send("before");
        await arrivals.count("before", true);
        const rejected = sendUntilRejected(context, send);
        await context.admin.unload(topic);
        const { text, result } = await rejected;
        const draining = context.wire.calls("SendMessage").some(({ message }) => message.includes("draining"));
        if (draining || turn === 9) {
          return { result, passes: true, sent: { text, arrivals } };
        }
        await result;
      }
    },
  },
  {
    id: "send-policy",
    rpcs: ["SendMessage"],
    when: "the payload exceeds the namespace's `max_message_size`",
    status: Code.InvalidArgument,
    message: "Message size 1001 exceeds maximum allowed 1000 for topic …",
    error: { code: "MESSAGE_TOO_LARGE", outcome: "rejected" },
    recovery: "none",
    setups: ["policies"],
    async provoke(context) {
      const topic = context.topic();
      const { send } = await context.connect().createProducer({ topic, dispatch: "reliable" });
      return { result: send("x".repeat(1_001)), passes: false };
    },
  },
  {
    id: "send-policy-late",
    rpcs: ["SendMessage"],
    when: "the payload fails the broker's second `max_message_size` check",
    status: Code.PermissionDenied,
    message: "Unable to publish the message: Message size … exceeds maximum allowed … for topic …",
    error: { code: "MESSAGE_TOO_LARGE", outcome: "rejected" },
    recovery: "none",
    embeddedOnlyReason: "the first check rejects the message",
    onDemand: "the first check rejects the message",
  },
  {
    id: "send-no-log",
    rpcs: ["SendMessage"],
    when: "a reliable topic has no write-ahead log",
    status: Code.PermissionDenied,
    message: "Unable to publish the message: WAL is not configured for a reliable topic",
    error: { code: "UNAVAILABLE", outcome: "rejected" },
    recovery: "few",
    embeddedOnlyReason: "such a topic is not loaded",
    onDemand: "the log is in memory",
  },
  {
    id: "send-log-closed",
    rpcs: ["SendMessage"],
    when: "the write-ahead log writer has stopped; the message may have been stored",
    status: Code.PermissionDenied,
    message: "Unable to publish the message: Other: wal writer channel closed",
    error: { code: "UNAVAILABLE", outcome: "unknown" },
    recovery: "few",
    embeddedOnlyReason: "the topic starts rejecting messages microseconds earlier",
    onDemand: "the log is in memory",
  },
  {
    id: "send-log-encoding",
    rpcs: ["SendMessage"],
    when: "the message cannot be encoded for the write-ahead log",
    status: Code.PermissionDenied,
    message: "Unable to publish the message: I/O error: bincode serialize failed: …",
    error: { code: "PERMISSION_DENIED", outcome: "rejected" },
    recovery: "none",
    embeddedOnlyReason: "every message can be encoded",
    onDemand: "the log is in memory",
  },
  {
    id: "send-buffer",
    rpcs: ["SendMessage"],
    when: "buffering for the write-ahead log fails; the message may have been stored",
    status: Code.PermissionDenied,
    message: "Unable to publish the message: Other: write buffer …",
    error: { code: "UNAVAILABLE", outcome: "unknown" },
    recovery: "few",
    embeddedOnlyReason: noBuffer,
    onDemand: "there is no write buffer",
  },
  {
    id: "send-new-words",
    rpcs: ["SendMessage"],
    when: "the error is unrecognized; the client retries if a health check shows that the producer is lost",
    status: Code.PermissionDenied,
    message: "Unable to publish the message: …",
    error: { code: "PERMISSION_DENIED", outcome: "rejected" },
    recovery: "none",
    embeddedOnlyReason: "all responses of 0.15.1 are recognized",
    onDemand: "all responses are recognized",
  },
  {
    id: "send-no-id",
    rpcs: ["SendMessage"],
    when: "a message without an ID crashes the broker's handler (the client always sends an ID)",
    ...crashed,
    async provoke(context) {
      const drop = changed<{ msgId: unknown }>("SendMessage", (message) => (message.msgId = undefined));
      return { ...(await sending(context, [drop])), passes: false };
    },
  },
  {
    id: "send-protobuf",
    rpcs: ["SendMessage"],
    when: "payload validation of a Protobuf message crashes the broker's handler",
    ...crashed,
    async provoke(context) {
      const [topic, subject] = [context.topic(), context.subject()];
      const schema = {
        subject,
        type: "protobuf" as const,
        definition: "message M {}",
        encode: (_: string) => new Uint8Array(),
      };
      const { send } = await context.connect().createProducer({ topic, schema });
      const { schemas } = context.other();
      await schemas.configureTopic(topic, { subject, policy: "enforce", payloadValidation: true });
      return { result: send("anything"), passes: false };
    },
  },
];

function sendWithProducerId(producerId: bigint): Provoke {
  return sendWithWrongId((id) => (id.producerId = producerId));
}
