import { Code } from "@connectrpc/connect";
import type { AckRequest } from "../../../../gen/danube/danube_api_pb.ts";
import { acknowledging } from "../calls.ts";
import type { ErrorRow, Provoke } from "../row.ts";
import { changed, once } from "../wire.ts";

// Ack. Failures are not reported to the caller; the message is redelivered.

type MessageIdPart = NonNullable<AckRequest["msgId"]>;

const ackWithChanges = (change: (request: AckRequest, id: MessageIdPart) => void): Provoke => {
  const tamper = changed<AckRequest>("Ack", (request) => change(request, request.msgId as MessageIdPart));
  return (context) => acknowledging(context, [tamper]);
};

export const ackRows: ErrorRow[] = [
  {
    id: "ack-topic",
    rpcs: ["Ack"],
    when: "the broker no longer serves the topic; the message is redelivered",
    status: Code.Internal,
    message: "Error acknowledging message: Topic … not found in registry",
    recovery: "none",
    provoke: ackWithChanges((_, id) => (id.topicName += "-moved")),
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
    provoke: ackWithChanges((_, id) => (id.topicOffset += 100n)),
  },
  {
    id: "ack-no-id",
    rpcs: ["Ack"],
    when: "a request without a message ID crashes the broker's handler (the client always sends an ID); the client retries",
    status: Code.Canceled,
    message: "…",
    recovery: "few",
    provoke: (context) =>
      acknowledging(context, [once(changed<AckRequest>("Ack", (request) => (request.msgId = undefined)))], true),
  },
];
