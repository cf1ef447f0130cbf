import type { ExceptionName } from "../../support/exceptions.ts";

/** An action on a topic or partition that a known broker bug can turn into message loss or reordering. */
export interface BugTrigger {
  readonly bug: ExceptionName;
  /** `undefined` means every topic. */
  readonly topic: string | undefined;
  /** Milliseconds since the Unix epoch. */
  readonly at: number;
}

/** Messages up to this age may still be in the backlog of a disrupted consumer. */
const backlogMs = 10_000;

/** The periods in which broker bugs excuse a subscription's losses: from just before a trigger until it resumes. */
export class BugWindows {
  readonly #triggers: readonly BugTrigger[];
  readonly #resumedAt: number[] = [];

  /** `triggers` is a live list that grows as faults are injected. */
  constructor(triggers: readonly BugTrigger[]) {
    this.#triggers = triggers;
  }

  /** Closes all open windows. */
  resumed(): void {
    this.#resumedAt.push(Date.now());
  }

  /** Returns the bug whose window includes `time`. */
  bugAt(topic: string, time: number): BugTrigger["bug"] | undefined {
    return this.#triggers.find((trigger) => {
      const end = this.#resumedAt.find((at) => at >= trigger.at) ?? Number.POSITIVE_INFINITY;
      return (trigger.topic ?? topic) === topic && time >= trigger.at - backlogMs && time <= end;
    })?.bug;
  }
}
