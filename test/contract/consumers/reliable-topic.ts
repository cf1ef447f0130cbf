import type { Subscription } from "@danube-messaging/client";
import type { CaseContext } from "../fixture.ts";

export interface ReliableTopic {
  send(payload: string | Uint8Array): Promise<unknown>;
  /** Sends the texts sequentially. */
  sendAll(texts: readonly string[]): Promise<void>;
  /** Subscribes with a new client, as another process would. */
  subscribe(type: "exclusive" | "shared", name?: string): Promise<Subscription>;
}

/** A reliable topic with a subscription. */
export async function reliableTopic(
  { connect, topic, subscription }: CaseContext,
  label: string,
): Promise<ReliableTopic> {
  const { send } = await connect().createProducer({ topic: topic(label), dispatch: "reliable" });
  return {
    send,
    async sendAll(texts) {
      for (const text of texts) {
        await send(text);
      }
    },
    subscribe: (type, name) =>
      connect().subscribe({ topic: topic(label), subscription: subscription(label), type, name }),
  };
}
