import { Code } from "@connectrpc/connect";
import type { AckRequest } from "../../../../gen/danube/danube_api_pb.ts";
import { acknowledging } from "../calls.ts";
import type { ErrorRow, Provoke } from "../row.ts";
import { changed, once } from "../wire.ts";
import { notServed } from "./send.ts";

// Ack. Failures are not reported to the caller; the message is redelivered.

type MessageIdPart = NonNullable<AckRequest["msgId"]>;

const ackWithChanges = (change: (request: AckRequest, id: MessageIdPart) => void, ack?: "ignored"): Provoke => {
  const tamper = changed<AckRequest>("Ack", (request) => change(request, request.msgId as MessageIdPart));
  return (context) => acknowledging(context, [tamper], ack);
};

export const ackRows: ErrorRow[] = [
  {
    id: "ack-moved",
    rpcs: ["Ack"],
    when: "another broker now serves the topic; the message is redelivered",
    status: Code.Unavailable,
    message: notServed,
    recovery: "none",
    setups: ["cluster"],
    async provoke(context) {
      // Acknowledge the message under the name of a topic that has another owner.
      const other = context.other();
      const ownerOf = (name: string) => other.status().owners.find(({ topic }) => topic === name)?.url;
      await other.createProducer({ topic: context.topic(), dispatch: "reliable" });
      for (let i = 0; ; i++) {
        const topic = context.topic(`elsewhere-${i}`);
        await other.createProducer({ topic });
        if (ownerOf(topic) !== ownerOf(context.topic()) || i === 20) {
          return ackWithChanges((_, id) => (id.topicName = topic))(context, "Ack");
        }
      }
    },
  },
  {
    id: "ack-deleted",
    rpcs: ["Ack"],
    when: "the topic has been deleted",
    status: Code.NotFound,
    message: "topic … does not exist",
    recovery: "none",
    provoke: ackWithChanges((_, id) => (id.topicName += "-deleted")),
  },
  {
    id: "ack-subscription",
    rpcs: ["Ack"],
    when: "the topic was reloaded and no consumer has subscribed since; the message is redelivered",
    status: Code.Internal,
    message: "Error acknowledging message: Subscription not found",
    recovery: "none",
    provoke: ackWithChanges((request) => (request.subscriptionName = "another")),
  },
  {
    id: "ack-closed",
    rpcs: ["Ack"],
    when: "the topic is being unloaded; the message is redelivered",
    status: Code.Internal,
    message: "Error acknowledging message: Failed to send ack command",
    recovery: "none",
    embeddedOnlyReason: "the subscription closes only microseconds before its topic",
    onDemand: "topics are unloaded atomically",
  },
  {
    id: "ack-late",
    rpcs: ["Ack"],
    when: "the message is already acknowledged or awaiting redelivery; the broker ignores the Ack",
    status: 0,
    message: "",
    recovery: "none",
    provoke: ackWithChanges((_, id) => (id.topicOffset += 100n), "ignored"),
  },
  {
    id: "ack-no-id",
    rpcs: ["Ack"],
    when: "the request has no message ID (the client always sends one); the client retries",
    status: Code.InvalidArgument,
    message: "missing msg_id",
    recovery: "few",
    provoke: (context) =>
      acknowledging(context, [once(changed<AckRequest>("Ack", (request) => (request.msgId = undefined)))], "applied"),
  },
];
