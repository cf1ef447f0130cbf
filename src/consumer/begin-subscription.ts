import { sleep } from "../lib/sleep.ts";
import type { SubscribeOptions } from "./options.ts";
import { endedMs } from "./partition/consumer-stream.ts";
import type { Subscribe } from "./subscription.ts";

/**
 * Brokers up to 0.17 take a key-shared consumer out of the subscription 3 to 3.5 s after it has gone. What they find for its keys before that may wait for the next
 * message to be published, also when another consumer is there.
 */
const evictedMs = 4_000;

/**
 * Has brokers keep messages for a subscription from now on, which they do for those that have had a consumer. This one has the name that `subscribe` gives
 * others, and has gone when the promise resolves, so that those can take over.
 */
export async function beginSubscription(
  { subscribe }: { subscribe: Subscribe },
  options: SubscribeOptions<never>,
): Promise<void> {
  const subscription = await subscribe(options);
  await subscription.close();
  // A message that is published before the broker has seen that would be on its way to a consumer that has gone.
  await sleep(options.type === "key-shared" ? evictedMs : endedMs, options.signal);
}
