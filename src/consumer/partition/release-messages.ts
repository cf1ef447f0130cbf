import { onAbort } from "../../lib/abort.ts";
import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import { type Delivery, offsetOf } from "../delivery.ts";
import { endedMs } from "./consumer-stream.ts";
import type { SessionView } from "./ports.ts";

/**
 * The polling interval, which is also the delay before any message is released. Most applications close the
 * subscription within this time, and closing releases all messages together and in order.
 */
const lookMs = 250;
/**
 * Redelivery delays for the first, second and third Nack of a message. The strictest built-in broker policy allows only
 * three Nacks.
 */
const delaysMs = [1_000, 2_000, 4_000];

/**
 * Releases a shared subscription's messages to other consumers while the application is not reading. Ending the stream
 * would also release messages that are being handled, so queued messages are nacked while handlers are busy. Returns a
 * function to call before the stream ends.
 */
export function giveBack(session: SessionView, resumed: AbortSignal, isBusy: () => boolean): () => Promise<unknown> {
  const { driver } = session;
  const nacks = new Map<string, number>();
  let dueAt = 0;
  const waiting = () => session.messages?.ledger.current().filter(isWaiting) ?? [];
  // Nacking a message that was already delivered many times would dead-letter it or stop the subscription.
  const fresh = () => waiting().filter((one) => !nacks.has(one.id) && session.messages?.ledger.isFirstDelivery(one));
  // The probe nacks a nonexistent message, which also makes the broker send any redeliveries that are due.
  const askForNack = () => session.stream && driver.knows(session.stream.owner, "Nack", resumed).catch(() => undefined);

  async function refuse(deliveries: Delivery[], delayMs: number): Promise<void> {
    const { stream } = session;
    if (stream && !stream.result) {
      session.lose(false, deliveries);
      for (const { id } of deliveries) {
        nacks.set(id, (nacks.get(id) ?? 0) + 1);
      }
      dueAt = now() + delayMs + endedMs;
      const delayOf = (one: Delivery) => Math.ceil(delayMs) + (one === deliveries.at(-1) ? endedMs : 0);
      await Promise.allSettled(deliveries.map((one) => driver.nack(stream.owner, one.message, delayOf(one))));
    }
  }

  /**
   * Nacks messages in rounds, because the broker dispatches round-robin and returns some of them to this consumer. The
   * newest message must be released last (see `redelivery-waits-for-publish`). It is nacked either alone or after the
   * most recently returned message, which the broker will deliver to another consumer next.
   */
  async function refuseInRounds(rest: Delivery[]): Promise<void> {
    const { stream } = session;
    let round = rest.splice(0, Math.max(1, rest.length - 2));
    let isLastBack = false;
    while (round.length > 0 && session.stream === stream && isBusy() && !resumed.aborted) {
      const delayMs = delaysMs[Math.max(...round.map(({ id }) => nacks.get(id) ?? 0))];
      if (delayMs === undefined) {
        return;
      }
      await refuse(round.filter(isWaiting), delayMs);
      await sleep(delayMs + endedMs, resumed);
      await askForNack();
      await sleep(endedMs, resumed);
      const back = waiting().filter(({ id }) => nacks.has(id));
      if (back.length >= round.length && (round.length > 1 || isLastBack) && !resumed.aborted) {
        // No other consumer is connected. Nack the remaining messages too, so that the next reader receives all
        // messages in order.
        return refuse(fresh(), 1_000);
      }
      isLastBack = back.at(-1)?.id === round.at(-1)?.id;
      const older = waiting().filter(({ message }) => offsetOf(message) < offsetOf(rest[0]?.message ?? message));
      round = back.concat(rest.length > 1 || older.length <= (isLastBack ? 1 : 0) ? rest.splice(0, 1) : []);
    }
  }

  async function watch(): Promise<void> {
    let hasNack: boolean | undefined;
    // The messages that were queued at the first poll. Later arrivals may have been released by another consumer that
    // is stopping.
    let first: Delivery[] | undefined;
    // Brokers without Nack retain no messages for a shared subscription that has no stream.
    for (await sleep(lookMs, resumed); hasNack !== false && !resumed.aborted; await sleep(lookMs, resumed)) {
      const { stream, messages } = session;
      const hasOpen = messages?.ledger.isReliable() && messages.ledger.unhandled() > 0;
      first ??= fresh();
      hasNack ??= hasOpen ? await askForNack() : undefined;
      if (hasNack && isBusy()) {
        await refuseInRounds(first.splice(0));
      } else if (hasNack && hasOpen) {
        await session.flush();
        if (!resumed.aborted && stream && !stream.result) {
          stream.end({ why: "resubscribe", after: resumed });
          return session.lose(true);
        }
      }
    }
  }

  /** Nacks the remaining queued messages, so that they do not overtake those that the broker is still delaying. */
  const refuseRest = async () => now() < dueAt && fresh().length > 0 && refuse(fresh(), dueAt - now());
  onAbort(resumed, refuseRest);
  void watch();
  return async () => resumed.aborted || refuseRest();
}

const isWaiting = ({ attempts, isLost, isHandled }: Delivery) => attempts === 0 && !isLost && !isHandled;
