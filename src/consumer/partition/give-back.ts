import { onAbort } from "../../lib/on-abort.ts";
import { sleep } from "../../lib/sleep.ts";
import { now } from "../../lib/time.ts";
import { type Delivery, offsetOf } from "../delivery.ts";
import { endedMs } from "./consumer-stream.ts";
import type { SessionView } from "./ports.ts";

/** Most programs have closed the subscription by then, which gives all messages back, at once and in order. */
const lookMs = 250;
/** How long brokers keep a message after its first, second and third Nack. The strictest of their own policies allows no more. */
const delaysMs = [1_000, 2_000, 4_000];

/**
 * Leaves the messages of a shared subscription to other consumers while the program does not read. The end of the stream gives all of them back,
 * also those that handlers have. So while the program is busy, the others go back by Nack. Gives a function to call before the stream ends.
 */
export function giveBack(session: SessionView, resumed: AbortSignal, isBusy: () => boolean): () => Promise<unknown> {
  const { driver } = session;
  const nacks = new Map<string, number>();
  let dueAt = 0;
  const waiting = () => session.messages?.ledger.current().filter(isWaiting) ?? [];
  // The Nack of a message that was delivered often would make it a dead letter, or stop the subscription.
  const fresh = () => waiting().filter((one) => !nacks.has(one.id) && session.messages?.ledger.isFirstDelivery(one));
  // Asked by the Nack of no message, which also has the broker send those that are due.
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
   * The broker deals messages out in turn, to this consumer too. The newest has to leave last (`redelivery-waits-for-publish`): alone, or behind
   * the message that came back last, whose next turn is another consumer's.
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
        // No other consumer is there. The rest follows, so that the next reader gets all in order.
        return refuse(fresh(), 1_000);
      }
      isLastBack = back.at(-1)?.id === round.at(-1)?.id;
      const older = waiting().filter(({ message }) => offsetOf(message) < offsetOf(rest[0]?.message ?? message));
      round = back.concat(rest.length > 1 || older.length <= (isLastBack ? 1 : 0) ? rest.splice(0, 1) : []);
    }
  }

  async function watch(): Promise<void> {
    let hasNack: boolean | undefined;
    // Not those that come later: they may be from another consumer that stops.
    let first: Delivery[] | undefined;
    // Brokers without Nack keep nothing for a shared subscription that has no stream.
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

  /** The messages that are still here must not overtake those that the broker keeps. */
  const refuseRest = async () => now() < dueAt && fresh().length > 0 && refuse(fresh(), dueAt - now());
  onAbort(resumed, refuseRest);
  void watch();
  return async () => resumed.aborted || refuseRest();
}

const isWaiting = ({ attempts, isLost, isHandled }: Delivery) => attempts === 0 && !isLost && !isHandled;
