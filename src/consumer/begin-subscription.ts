import { sleep } from "../lib/sleep.ts";
import type { SubscribeOptions } from "./options.ts";
import { endedMs } from "./partition/consumer-stream.ts";
import type { Subscribe } from "./subscription.ts";

/**
 * Time to wait for the eviction of a key-shared consumer, which takes 3 to 3.5 s after it disconnects on Danube 0.17
 * and earlier. Messages routed to its keys before then may be delayed until the next publish, even if another consumer
 * is connected.
 */
const evictedMs = 4_000;

/**
 * Connects and closes a consumer, because brokers retain messages only for a subscription that has had one. The
 * consumer uses the default name of `subscribe` and has disconnected when the promise resolves, so later consumers can
 * take over.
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
