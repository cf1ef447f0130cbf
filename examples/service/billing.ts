// The handler, which the consumer and the replay share.

import type { Message } from "@danube-messaging/client";
import { type Order, subscription, topic } from "./config.ts";
import { saveInvoice } from "./database.ts";

/** The parts of a message that a dead letter keeps. */
export type StoredMessage = Pick<Message<Order>, "id" | "key" | "attributes" | "payload">;

export async function bill({ id, payload }: StoredMessage, { signal }: { signal: AbortSignal }): Promise<void> {
  // A message can arrive twice. Its ID is the same in every subscription, so the key includes the subscription.
  await saveInvoice(`${topic} ${subscription} ${id}`, payload, signal);
}
