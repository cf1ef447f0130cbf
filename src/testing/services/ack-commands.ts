import { Code, ConnectError } from "@connectrpc/connect";
import type { Broker } from "../broker.ts";
import type { Subscription } from "../consumers/subscription.ts";
import { panic } from "../lib/panic.ts";
import type { ClusterContext } from "../state/cluster-context.ts";
import type { Topic } from "../topics/topic.ts";
import { notServedError } from "../versions/errors.ts";
import { hasFeature } from "../versions/features.ts";

/** The fields that identify a message in Ack, Nack and ExtendVisibility requests. */
interface MessageReference {
  readonly msgId?: { readonly topicName: string; readonly topicOffset: bigint } | undefined;
  readonly subscriptionName: string;
}

/** Finds the subscription and offset of a delivered message. `operation` describes the operation in error messages. */
export type FindMessage = (
  message: MessageReference,
  operation: string,
) => { topic: Topic; subscription: Subscription; offset: bigint };

/**
 * Passes an Ack or a Nack to its subscription. While the command waits for a full queue, Danube 0.15 and earlier hold
 * the topic's lock. `whenCanceled` returns a promise that resolves if the client cancels the call.
 */
export function queueCommand(
  { topic: { lock }, subscription }: ReturnType<FindMessage>,
  { dispatch }: ClusterContext,
  command: () => Promise<void>,
  whenCanceled: () => Promise<unknown>,
): Promise<void> {
  if (
    !dispatch.faults.has("blocked-subscription-locks-topic") ||
    !(lock.isHeldExclusively() || subscription.isFull())
  ) {
    return command();
  }
  const cancellation = whenCanceled();
  let isCanceled = false;
  void cancellation.then(() => (isCanceled = true));
  return Promise.resolve(lock.waitForExclusiveRelease()).then(() =>
    isCanceled ? undefined : lock.holdExclusive(command(), cancellation),
  );
}

/** The error of a consumer's call for a topic that the broker has not loaded. */
export function unloadedTopicError(
  { version, metadata }: ClusterContext,
  topic: string,
  operation: string,
): ConnectError {
  if (hasFeature(version, "oldRouting")) {
    return new ConnectError(`Error ${operation}: Topic ${topic} not found in registry`, Code.Internal);
  }
  return metadata.topics.has(topic)
    ? notServedError(topic)
    : new ConnectError(`topic ${topic} does not exist`, Code.NotFound);
}

export function createMessageFinder(broker: Broker, clusterContext: ClusterContext): FindMessage {
  const { version, resolveTopicName } = clusterContext;
  const rejectsMissingId = hasFeature(version, "rejectsMissingId");
  const resolveName = hasFeature(version, "topicPaths") ? resolveTopicName : (name: string) => name;

  function throwMissingId(): never {
    if (rejectsMissingId) {
      throw new ConnectError("missing msg_id", Code.InvalidArgument);
    }
    return panic("called `Option::unwrap()` on a `None` value");
  }

  return ({ msgId, subscriptionName }, operation) => {
    const { topicName: requestedName, topicOffset: offset } = msgId ?? throwMissingId();
    const topicName = resolveName(requestedName);
    const topic = broker.loadedTopics.get(topicName);
    if (!topic) {
      throw unloadedTopicError(clusterContext, topicName, operation);
    }
    const subscription = topic.subscriptions.get(subscriptionName);
    if (!subscription) {
      throw new ConnectError(`Error ${operation}: Subscription not found`, Code.Internal);
    }
    return { topic, subscription, offset };
  };
}
