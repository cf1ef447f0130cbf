import type { BrokerFault } from "../../src/testing/types.ts";

/** Something that was done to a topic or partition, and that a known bug turns into a loss or a change of order. */
export interface BugTrigger {
  readonly bug: BrokerFault | "stopped-broker-skips-messages";
  /** `undefined`: every topic. */
  readonly topic: string | undefined;
  /** By `Date.now()`. */
  readonly at: number;
}

/** Messages of this age may still be waiting for a consumer that is in trouble. */
const backlogMs = 10_000;

/** The times in which broker bugs excuse what happens to one subscription: from just before a trigger until it has resumed. */
export class BugWindows {
  readonly #ofBrokers: readonly BugTrigger[];
  readonly #own: BugTrigger[] = [];
  readonly #resumedAt: number[] = [];

  /** `ofBrokers` grows as more is done to the brokers. */
  constructor(ofBrokers: readonly BugTrigger[]) {
    this.#ofBrokers = ofBrokers;
  }

  /** Adds a trigger that concerns only this subscription. */
  trigger(bug: BugTrigger["bug"], topic?: string): void {
    this.#own.push({ bug, topic, at: Date.now() });
  }

  /** A bug of this topic has stopped the subscription after all, so that it had to be recreated. */
  renewed(topic: string): void {
    const triggers = [...this.#ofBrokers, ...this.#own.filter((trigger) => trigger.topic === topic)];
    const cause = triggers.findLast((trigger) => (trigger.topic ?? topic) === topic);
    if (cause) {
      this.#own.push({ bug: cause.bug, topic, at: Date.now() });
    }
  }

  /** Closes the windows that are open. */
  resumed(): void {
    this.#resumedAt.push(Date.now());
  }

  /** The bug whose window includes that time. */
  bugAt(topic: string, time: number): BugTrigger["bug"] | undefined {
    return [...this.#ofBrokers, ...this.#own].find((trigger) => {
      const end = this.#resumedAt.find((at) => at >= trigger.at) ?? Number.POSITIVE_INFINITY;
      return (trigger.topic ?? topic) === topic && time >= trigger.at - backlogMs && time <= end;
    })?.bug;
  }
}
