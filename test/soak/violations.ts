import type { EmbeddedBroker } from "@danube-messaging/client/testing";
import { sleep } from "../../src/lib/timers.ts";
import type { BugWindows } from "./bug-windows.ts";
import type { HandledAccount, HandledLedger } from "./handled.ts";
import type { Publisher } from "./publisher.ts";

/** The source of truth that a subscription's handled messages are compared with. */
export interface HeldAgainst {
  /** Waits until all messages are handled and acknowledged, or `isOver`. Returns the problems left after `limitMs`. */
  settled(limitMs: number, isOver: () => boolean): Promise<string[]>;
  /** Starts the fault-free phase, in which handling a message twice is an error. */
  calm(): void;
  account(): HandledAccount;
}

/** Compares with the embedded broker's log, which records every offset and acknowledgement. */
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
 * Compares with the sends that were acknowledged, for brokers with bugs. `nudge` publishes another message, without
 * which the last ones may not be delivered.
 */
export function acceptedBy(
  { topics, accepted, nudge }: Pick<Publisher, "topics" | "accepted" | "nudge">,
  ledger: HandledLedger,
  bugs: BugWindows,
): HeldAgainst {
  /** Returns the topics on which no message sent after `since` has been handled. */
  function notResumed(since: number): string[] {
    const later = accepted().filter(({ sentAt }) => sentAt > since);
    const missing = new Set(ledger.missing(later));
    return topics.filter((topic) => !later.some((one) => one.topic === topic && !missing.has(one)));
  }

  /** Messages after this time are nudges, possibly from other subscriptions, and may still be in flight. */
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
