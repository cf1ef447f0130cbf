import { onAbort } from "../../lib/abort.ts";
import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import { type Delivery, offsetOf } from "../delivery.ts";
import { streamEndDelayMs } from "./consumer-stream.ts";
import type { SessionView } from "./interfaces.ts";

/**
 * The polling interval, which is also the delay before any message is released. Most applications close the
 * subscription within this time, and closing releases all messages together and in order.
 */
const pollIntervalMs = 250;
/**
 * Redelivery delays for the first, second and third Nack of a message. The strictest built-in broker policy allows only
 * three Nacks.
 */
const nackDelaysMs = [1_000, 2_000, 4_000];

/**
 * Releases a shared subscription's messages to other consumers while the application is not reading. Ending the stream
 * would also release messages that are being handled, so queued messages are nacked while handlers are busy. Returns a
 * function to call before the stream ends.
 */
export function releaseMessages(
  session: SessionView,
  resumed: AbortSignal,
  isBusy: () => boolean,
): () => Promise<unknown> {
  const { driver } = session;
  const nackCounts = new Map<string, number>();
  let dueAt = 0;
  const getWaiting = () => session.messages?.ledger.currentDeliveries().filter(isWaiting) ?? [];
  // Nacking a message that was already delivered many times would dead-letter it or stop the subscription.
  const getFirstDeliveries = () =>
    getWaiting().filter(
      (delivery) => !nackCounts.has(delivery.id) && session.messages?.ledger.isFirstDelivery(delivery),
    );
  // The probe nacks a nonexistent message, which also makes the broker send any redeliveries that are due.
  const probeNack = () =>
    session.stream && driver.supports(session.stream.owner, "Nack", resumed).catch(() => undefined);

  async function nackAll(deliveries: Delivery[], delayMs: number): Promise<void> {
    const { stream } = session;
    if (stream && !stream.result) {
      session.markLost(false, deliveries);
      for (const { id } of deliveries) {
        nackCounts.set(id, (nackCounts.get(id) ?? 0) + 1);
      }
      dueAt = now() + delayMs + streamEndDelayMs;
      const delayOf = (delivery: Delivery) =>
        Math.ceil(delayMs) + (delivery === deliveries.at(-1) ? streamEndDelayMs : 0);
      await Promise.allSettled(
        deliveries.map((delivery) => driver.nack(stream.owner, delivery.message, delayOf(delivery))),
      );
    }
  }

  /**
   * Nacks messages in rounds, because the broker dispatches round-robin and returns some of them to this consumer. The
   * newest message must be released last (see `redelivery-waits-for-publish`). It is nacked either alone or after the
   * most recently returned message, which the broker will deliver to another consumer next.
   */
  async function nackInRounds(remaining: Delivery[]): Promise<void> {
    const { stream } = session;
    let round = remaining.splice(0, Math.max(1, remaining.length - 2));
    let isLastRedelivered = false;
    while (round.length > 0 && session.stream === stream && isBusy() && !resumed.aborted) {
      const delayMs = nackDelaysMs[Math.max(...round.map(({ id }) => nackCounts.get(id) ?? 0))];
      if (delayMs === undefined) {
        return;
      }
      await nackAll(round.filter(isWaiting), delayMs);
      await sleep(delayMs + streamEndDelayMs, resumed);
      await probeNack();
      await sleep(streamEndDelayMs, resumed);
      const redelivered = getWaiting().filter(({ id }) => nackCounts.has(id));
      if (redelivered.length >= round.length && (round.length > 1 || isLastRedelivered) && !resumed.aborted) {
        // No other consumer is connected. Nack the remaining messages too, so that the next reader receives all
        // messages in order.
        return nackAll(getFirstDeliveries(), 1_000);
      }
      isLastRedelivered = redelivered.at(-1)?.id === round.at(-1)?.id;
      const older = getWaiting().filter(
        ({ message }) => offsetOf(message) < offsetOf(remaining[0]?.message ?? message),
      );
      round = redelivered.concat(
        remaining.length > 1 || older.length <= (isLastRedelivered ? 1 : 0) ? remaining.splice(0, 1) : [],
      );
    }
  }

  async function watch(): Promise<void> {
    let supportsNack: boolean | undefined;
    let dispatchQuery: Promise<unknown> | undefined;
    // The messages that were queued at the first poll. Later arrivals may have been released by another consumer that
    // is stopping.
    let initialBatch: Delivery[] | undefined;
    // Brokers without Nack retain no messages for a shared subscription that has no stream.
    for (
      await sleep(pollIntervalMs, resumed);
      supportsNack !== false && !resumed.aborted;
      await sleep(pollIntervalMs, resumed)
    ) {
      const { stream, messages } = session;
      initialBatch ??= getFirstDeliveries();
      const hasMessages = (messages?.ledger.unhandledCount() ?? 0) > 0;
      // A message whose handler is running is not at stake.
      if (hasMessages && (!isBusy() || messages?.ledger.currentDeliveries().some(({ attempts }) => attempts === 0))) {
        dispatchQuery ??= session.resolveDispatch(resumed);
        await dispatchQuery;
      }
      // While the dispatch is unknown, releasing a message could lose it. Keeping it can delay it until the next publish.
      const hasUnhandled = hasMessages && session.dispatch === "reliable";
      supportsNack ??= hasUnhandled ? await probeNack() : undefined;
      if (supportsNack && isBusy()) {
        await nackInRounds(initialBatch.splice(0));
      } else if (supportsNack && hasUnhandled) {
        await session.flush();
        if (!resumed.aborted && stream && !stream.result) {
          stream.end({ kind: "resubscribe", after: resumed });
          return session.markLost(true);
        }
      }
    }
  }

  /** Nacks the remaining queued messages, so that they do not overtake those that the broker is still delaying. */
  const nackRemaining = async () =>
    now() < dueAt && getFirstDeliveries().length > 0 && nackAll(getFirstDeliveries(), dueAt - now());
  onAbort(resumed, nackRemaining);
  void watch();
  return async () => resumed.aborted || nackRemaining();
}

const isWaiting = ({ attempts, isLost, isHandled }: Delivery) => attempts === 0 && !isLost && !isHandled;
