import { Code, ConnectError } from "@connectrpc/connect";
import { has } from "../../protocol/features.ts";
import type { Broker } from "../broker.ts";
import type { Shared } from "../cluster-context.ts";
import { panic } from "../panic.ts";
import type { Topic } from "../topic.ts";
import type { Subscription } from "./subscription.ts";

/** The fields that identify a message in Ack, Nack and ExtendVisibility requests. */
interface MessageReference {
  readonly msgId?: { readonly topicName: string; readonly topicOffset: bigint } | undefined;
  readonly subscriptionName: string;
}

/** Finds the subscription and offset of a delivered message. `doing` describes the operation in error messages. */
export type FindMessage = (
  message: MessageReference,
  doing: string,
) => { topic: Topic; subscription: Subscription; offset: bigint };

/**
 * Passes an Ack or a Nack to its subscription. While the command waits for a full queue, Danube 0.15 and earlier hold
 * the topic's lock. `canceled` returns a promise that resolves if the client cancels the call.
 */
export function queueCommand(
  { topic: { lock }, subscription }: ReturnType<FindMessage>,
  { dispatch }: Shared,
  command: () => Promise<void>,
  canceled: () => Promise<unknown>,
): Promise<void> {
  if (
    !dispatch.faults.has("blocked-subscription-locks-topic") ||
    !(lock.isHeldExclusively() || subscription.isFull())
  ) {
    return command();
  }
  const gone = canceled();
  let isGone = false;
  void gone.then(() => (isGone = true));
  return Promise.resolve(lock.exclusiveReleased()).then(() =>
    isGone ? undefined : lock.holdExclusive(command(), gone),
  );
}

export function messageFinder(broker: Broker, { version, topicNames }: Shared): FindMessage {
  const missingIdRefused = has(version, "missingIdRefused");
  const nameOf = has(version, "topicPaths") ? topicNames : (name: string) => name;

  function withoutId(): never {
    if (missingIdRefused) {
      throw new ConnectError("missing msg_id", Code.InvalidArgument);
    }
    return panic("called `Option::unwrap()` on a `None` value");
  }

  return ({ msgId, subscriptionName }, doing) => {
    const { topicName: given, topicOffset: offset } = msgId ?? withoutId();
    const topicName = nameOf(given);
    const topic = broker.loaded.get(topicName);
    const subscription = topic?.subscriptions.get(subscriptionName);
    if (!topic || !subscription) {
      const why = topic ? "Subscription not found" : `Topic ${topicName} not found in registry`;
      throw new ConnectError(`Error ${doing}: ${why}`, Code.Internal);
    }
    return { topic, subscription, offset };
  };
}
