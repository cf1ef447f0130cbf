import { sleep } from "../../lib/timers.ts";
import type { SubscribeOptions } from "../options.ts";
import { streamEndDelayMs } from "../partition/consumer-stream.ts";
import type { Subscribe } from "../subscription.ts";

/**
 * Time to wait for the broker to evict a disconnected key-shared consumer, which takes 3 to 3.5 s on Danube 0.17 and
 * earlier. Until the eviction, messages for that consumer's keys may be delayed until the next publish, even if another
 * consumer is connected.
 */
export const evictionWaitMs = 4_000;

/**
 * Connects and closes a consumer, because brokers retain messages only for subscriptions that have had a consumer. The
 * consumer uses the same default name as `subscribe` and is disconnected before the promise resolves, so later
 * consumers can take over.
 *
 * @param pendingResets Those of the client. Not needed if the caller closes the client, which ends all of its streams.
 */
export async function createSubscription(
  { subscribe }: { subscribe: Subscribe },
  options: SubscribeOptions<never>,
  pendingResets: ReadonlySet<object> = new Set(),
): Promise<void> {
  const subscription = await subscribe(options);
  await subscription.close();
  await waitForResets(pendingResets, options.signal);
  // Until the broker notices the disconnect, it would dispatch new messages to the closed consumer.
  await sleep(options.type === "key-shared" ? evictionWaitMs : streamEndDelayMs, options.signal);
}

/**
 * Waits until the streams that have been closed so far are reset. A transport limits the rate of resets, so after a few
 * hundred, the broker regards a closed consumer as connected for many seconds.
 */
export async function waitForResets(
  pendingResets: ReadonlySet<object>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const streams = [...pendingResets];
  while (!signal?.aborted && streams.some((stream) => pendingResets.has(stream))) {
    await sleep(streamEndDelayMs, signal);
  }
}
