import type { ClientContext } from "../../context.ts";
import type { CreateProducer } from "../../producer/types.ts";
import type { Delivery } from "../delivery.ts";
import { CancelWatch } from "./cancellation-poller.ts";
import { createCheckpoints } from "./checkpoint.ts";
import { createReplies, type Replies } from "./replies.ts";

/** Support for long-running jobs and request/reply, shared by the subscriptions of a client. */
export interface Tasks {
  checkpoint(delivery: Delivery, signal: AbortSignal, value: unknown): Promise<void>;
  readonly replies: Replies;
  /** Creates a watcher for cancelled tasks. Called once per subscription. */
  createCancelWatch(): CancelWatch;
}

export function createTasks(client: ClientContext, createReplyProducer: CreateProducer): Tasks {
  return {
    checkpoint: createCheckpoints(client),
    replies: createReplies(createReplyProducer, client.options.sendTimeoutMs),
    createCancelWatch: () => new CancelWatch(client),
  };
}
