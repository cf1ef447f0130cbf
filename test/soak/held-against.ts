import type { EmbeddedBroker } from "@danube-messaging/client/testing";
import { sleep } from "../../src/lib/sleep.ts";
import type { BugWindows } from "./bug-windows.ts";
import type { HandledAccount, HandledLedger } from "./handled.ts";
import type { Publisher } from "./publisher.ts";

/** What a subscription's messages are held against. */
export interface HeldAgainst {
  /** Waits until everything is handled and acknowledged, unless `isOver`. Gives what is wrong after `limitMs`. */
  settled(limitMs: number, isOver: () => boolean): Promise<string[]>;
  /** From now on nothing explains messages that are handled twice. */
  calm(): void;
  account(): HandledAccount;
}

/** The log of embedded brokers, which have every message by its offset and know what was acknowledged. */
export function logOf(
  broker: EmbeddedBroker,
  { topic, topics, isMarked }: { topic: string; topics: readonly string[]; isMarked: boolean },
  subscription: string,
  ledger: HandledLedger,
): HeldAgainst {
  const calmFrom = new Map<string, number>();
  const log = () => new Map(topics.map((name) => [name, broker.messages(name).map(({ text }) => text)]));
  const count = (texts: readonly string[]) => (isMarked ? new Set(texts).size : texts.length);
  const behind = () => [...log().values()].reduce((sum, texts) => sum + count(texts), 0) - ledger.count();
  return {
    async settled(limitMs, isOver) {
      const limit = Date.now() + limitMs;
      while (!isOver() && behind() > 0 && Date.now() < limit) {
        await sleep(50);
      }
      if (isOver()) {
        return [];
      }
      const wrong = await broker.acknowledged(topic, subscription, Math.max(1, limit - Date.now())).then(
        () => [],
        (error: Error) => [error.message],
      );
      return behind() > 0 ? [...wrong, `${behind()} messages were not handled`] : wrong;
    },
    calm() {
      for (const [name, messages] of log()) {
        calmFrom.set(name, messages.length);
      }
    },
    account: () => ledger.account(log(), calmFrom),
  };
}

const nudgeMs = 250;

/**
 * What brokers with bugs have acknowledged to the producer. `nudge` publishes one more message: without it, the last ones may
 * not come.
 */
export function acceptedBy(
  { topics, accepted, nudge }: Pick<Publisher, "topics" | "accepted" | "nudge">,
  ledger: HandledLedger,
  bugs: BugWindows,
): HeldAgainst {
  /** Those of the topics from which nothing was handled that was sent after `since`. */
  function notResumed(since: number): string[] {
    const later = accepted().filter(({ sentAt }) => sentAt > since);
    const missing = new Set(ledger.missing(later));
    return topics.filter((topic) => !later.some((one) => one.topic === topic && !missing.has(one)));
  }

  /** Later messages are nudges, also those of other subscriptions, which may be on their way. */
  let until = 0;
  const due = () => accepted().filter(({ at }) => at <= until);
  const owed = () => ledger.missing(due()).filter(({ topic, at }) => !bugs.bugAt(topic, at));

  return {
    async settled(limitMs, isOver) {
      until = Date.now();
      while (!isOver() && Date.now() < until + limitMs) {
        if (notResumed(until).length === 0 && owed().length === 0) {
          bugs.resumed();
          return [];
        }
        nudge();
        await sleep(nudgeMs);
      }
      return isOver() ? [] : notResumed(until).map((topic) => `did not resume on ${topic} within ${limitMs} ms`);
    },
    calm() {},
    account: () => ledger.accountOf(due()),
  };
}
