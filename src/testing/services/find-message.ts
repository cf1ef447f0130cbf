import { Code, ConnectError } from "@connectrpc/connect";
import type { Broker } from "../broker.ts";
import type { Subscription } from "../consumers/subscription.ts";
import { resolveTopicName } from "../topics/topic-name.ts";

/** The fields that identify a message in Ack, Nack and ExtendVisibility requests. */
interface MessageReference {
  readonly msgId?: { readonly topicName: string; readonly topicOffset: bigint } | undefined;
  readonly subscriptionName: string;
}

/** Finds the subscription and offset of a delivered message. `operation` describes the operation in error messages. */
export function findMessage(
  broker: Broker,
  { msgId, subscriptionName }: MessageReference,
  operation: string,
): { subscription: Subscription; offset: bigint } {
  if (!msgId) {
    throw new ConnectError("missing msg_id", Code.InvalidArgument);
  }
  const subscription = broker.requireLoaded(resolveTopicName(msgId.topicName)).subscriptions.get(subscriptionName);
  if (!subscription) {
    throw new ConnectError(`Error ${operation}: Subscription not found`, Code.Internal);
  }
  return { subscription, offset: msgId.topicOffset };
}
