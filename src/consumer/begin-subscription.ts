import { sleep } from "../lib/sleep.ts";
import type { SubscribeOptions } from "./options.ts";
import { endedMs } from "./partition/consumer-stream.ts";
import type { Subscribe } from "./subscription.ts";

/**
 * Danube 0.17 and earlier evict a key-shared consumer 3 to 3.5 s after it disconnects. Messages routed to its keys
 * before then may be delayed until the next publish, even if another consumer is connected.
 */
const evictedMs = 4_000;

/**
 * Makes brokers retain messages for a subscription, which they do only after it has had a consumer. This consumer uses
 * the default name of `subscribe` and has disconnected when the promise resolves, so later consumers can take over.
 */
export async function beginSubscription(
  { subscribe }: { subscribe: Subscribe },
  options: SubscribeOptions<never>,
): Promise<void> {
  const subscription = await subscribe(options);
  await subscription.close();
  // Until the broker notices the disconnect, it would dispatch new messages to the closed consumer.
  await sleep(options.type === "key-shared" ? evictedMs : endedMs, options.signal);
}
