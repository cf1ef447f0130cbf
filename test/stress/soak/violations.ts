import type { EmbeddedBroker } from "@danube-messaging/client/testing";
import { sleep } from "../../../src/lib/timers.ts";
import type { BugWindows } from "./bug-windows.ts";
import type { HandledLedger, HandlingReport } from "./handled-ledger.ts";
import type { Publisher } from "./publisher.ts";

/** The source of truth that a subscription's handled messages are compared with. */
export interface Oracle {
  /** Waits until all messages are handled and acknowledged, or `isEnded`. Returns the problems left after `limitMs`. */
  settled(limitMs: number, isEnded: () => boolean): Promise<string[]>;
  /** Starts the fault-free phase, in which handling a message twice is an error. */
  markFaultsEnded(): void;
  report(): HandlingReport;
}

/** Compares with the embedded broker's log, which records every offset and acknowledgement. */
export function logOf(
  broker: EmbeddedBroker,
  { topic, topics, isDeduplicated }: { topic: string; topics: readonly string[]; isDeduplicated: boolean },
  subscription: string,
  ledger: HandledLedger,
): Oracle {
  const faultFreeFrom = new Map<string, number>();
  const log = () => new Map(topics.map((name) => [name, broker.messages(name).map(({ text }) => text)]));
  const count = (texts: readonly string[]) => (isDeduplicated ? new Set(texts).size : texts.length);
  const backlog = () => [...log().values()].reduce((sum, texts) => sum + count(texts), 0) - ledger.count();
  return {
    async settled(limitMs, isEnded) {
      const limit = Date.now() + limitMs;
      while (!isEnded() && backlog() > 0 && Date.now() < limit) {
        await sleep(50);
      }
      if (isEnded()) {
        return [];
      }
      const violations = await broker.acknowledged(topic, subscription, Math.max(1, limit - Date.now())).then(
        () => [],
        (error: Error) => [error.message],
      );
      return backlog() > 0 ? [...violations, `${backlog()} messages were not handled`] : violations;
    },
    markFaultsEnded() {
      for (const [name, messages] of log()) {
        faultFreeFrom.set(name, messages.length);
      }
    },
    report: () => ledger.report(log(), faultFreeFrom),
  };
}

const nudgeMs = 250;

/**
 * Compares with the sends that were acknowledged, for brokers with bugs. `nudge` publishes another message, to
 * show that delivery has resumed.
 */
export function acceptedBy(
  { topics, accepted, nudge }: Pick<Publisher, "topics" | "accepted" | "nudge">,
  ledger: HandledLedger,
  bugs: BugWindows,
): Oracle {
  /** Returns the topics on which no message sent after `since` has been handled. */
  function notResumed(since: number): string[] {
    const laterSends = accepted().filter(({ sentAt }) => sentAt > since);
    const missing = new Set(ledger.missing(laterSends));
    return topics.filter((topic) => !laterSends.some((send) => send.topic === topic && !missing.has(send)));
  }

  /** Messages after this time are nudges, possibly from other subscriptions, and may still be in flight. */
  let until = 0;
  const due = () => accepted().filter(({ at }) => at <= until);
  const missingMessages = () => ledger.missing(due()).filter(({ topic, at }) => !bugs.bugAt(topic, at));

  return {
    async settled(limitMs, isEnded) {
      until = Date.now();
      while (!isEnded() && Date.now() < until + limitMs) {
        if (notResumed(until).length === 0 && missingMessages().length === 0) {
          bugs.resumed();
          return [];
        }
        nudge();
        await sleep(nudgeMs);
      }
      return isEnded() ? [] : notResumed(until).map((topic) => `did not resume on ${topic} within ${limitMs} ms`);
    },
    markFaultsEnded() {},
    report: () => ledger.reportFor(due()),
  };
}
