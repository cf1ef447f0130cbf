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

export const notServed = "topic … is not served by this broker any more, look it up again";

/** An error of the storage layer, after which the message may be in the log. */
function storageError(id: string, when: string, reason: string): ErrorRow {
  return {
    id,
    rpcs: ["SendMessage"],
    when,
    status: Code.PermissionDenied,
    message: `Unable to publish the message: ${reason}`,
    error: { code: "UNAVAILABLE", outcome: "unknown" },
    recovery: "few",
    embeddedOnlyReason: "no setup has a failing disk or a write buffer",
    onDemand: "the log is in memory",
  };
}

export const sendRows: ErrorRow[] = [
  {
    id: "send-unknown-producer",
    rpcs: ["SendMessage"],
    when: "the producer is unknown after a broker restart",
    status: Code.Unavailable,
    message: notServed,
    error: { code: "UNAVAILABLE", outcome: "not-sent" },
    recovery: "time",
    isTemporary: true,
    provoke: sendWithWrongId((id) => (id.producerId = 99n)),
  },
  {
    id: "send-deleted",
    rpcs: ["SendMessage"],
    when: "the topic was deleted; the client recreates it",
    status: Code.NotFound,
    message: "The producer with id … does not exist",
    error: { code: "UNAVAILABLE", outcome: "not-sent" },
    recovery: "time",
    isTemporary: true,
    async provoke(context) {
      const topic = context.topic();
      const { send } = await context.connect().createProducer({ topic, dispatch: "reliable" });
      await context.admin.remove(topic);
      return { result: (await sendUntilRejected(context, send)).result, passes: true };
    },
  },
  {
    id: "send-other-topic",
    rpcs: ["SendMessage"],
    when: "the producer belongs to another topic",
    status: Code.PermissionDenied,
    message: "The producer with id … is not authorized for topic …",
    error: { code: "UNAVAILABLE", outcome: "rejected" },
    recovery: "time",
    isTemporary: true,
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
    id: "send-moved",
    rpcs: ["SendMessage"],
    when: "the topic is being unloaded, or has moved",
    status: Code.Unavailable,
    message: notServed,
    error: { code: "UNAVAILABLE", outcome: "not-sent" },
    recovery: "time",
    isTemporary: true,
    setups: ["cluster"],
    async provoke(context) {
      const topic = context.topic();
      const { send } = await context.connect().createProducer({ topic, dispatch: "reliable" });
      const arrivals = await context.read(topic);
      // A subscription without any acknowledgement loses its position when the topic moves.
      await send("before");
      await arrivals.count("before", true);
      await context.admin.unload(topic);
      const { text, result } = await sendUntilRejected(context, send);
      return { result, passes: true, sent: { text, arrivals } };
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
  storageError("send-log-closed", "the log's writer has stopped", "Other: wal writer channel closed"),
  storageError(
    "send-log-stopped",
    "the log's writer stops during the write",
    "WAL error: wal writer dropped write ack",
  ),
  storageError("send-log-disk", "the disk is full or has failed", "WAL error: wal write failed: I/O error: …"),
  storageError("send-log-encoding", "the message cannot be encoded", "I/O error: bincode serialize failed: …"),
  storageError("send-buffer", "the write buffer rejects a logged message", "Other: write buffer XADD+WAIT failed: …"),
  storageError(
    "send-buffer-replicas",
    "too few replicas of the write buffer confirm a logged message",
    "Other: write buffer WAIT timed out: … of … replicas confirmed",
  ),
  {
    id: "send-new-words",
    rpcs: ["SendMessage"],
    when: "the error is unrecognized; the client retries if a health check shows that the producer is lost",
    status: Code.PermissionDenied,
    message: "Unable to publish the message: …",
    error: { code: "PERMISSION_DENIED", outcome: "rejected" },
    recovery: "none",
    embeddedOnlyReason: "all responses of 0.23 are recognized",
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
];

function sendWithProducerId(producerId: bigint): Provoke {
  return sendWithWrongId((id) => (id.producerId = producerId));
}
