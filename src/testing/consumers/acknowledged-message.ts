import { Code, ConnectError } from "@connectrpc/connect";
import { has } from "../../protocol/features.ts";
import type { Broker } from "../broker.ts";
import { panic } from "../panic.ts";
import type { Shared } from "../shared.ts";
import type { Topic } from "../topic.ts";
import type { Subscription } from "./subscription.ts";

/** What Ack, Nack and ExtendVisibility say of a message. */
interface MessageReference {
  readonly msgId?: { readonly topicName: string; readonly topicOffset: bigint } | undefined;
  readonly subscriptionName: string;
}

/** The subscription and the offset of a message that a consumer has. `doing`: for the broker's words when there is none. */
export type FindMessage = (
  message: MessageReference,
  doing: string,
) => { topic: Topic; subscription: Subscription; offset: bigint };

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
