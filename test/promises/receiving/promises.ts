import { expect } from "vitest";
import type { Cell } from "./disturbances.ts";
import type { Trial } from "./trial.ts";

/** Number of messages that are published after the disturbance. */
export const laterCount = 6;

interface ReceivingPromise {
  /** Default: always. */
  appliesTo?(cell: Cell): boolean;
  /** Runs after all replicas have closed. */
  check(trial: Trial): void;
}

const isNonReliable = ({ dispatch }: Cell) => dispatch === "non-reliable";
const isHealthy = ({ disturbance }: Cell) => disturbance.isHealthy === true;
const mayDrop = (cell: Cell) => isNonReliable(cell) && cell.disturbance.abandonsMessages === true;
const missingBacklog = (trial: Trial) =>
  trial.missing().filter((number) => number < trial.published.length - laterCount);

export const promises: Readonly<Record<string, ReceivingPromise>> = {
  "nothing is lost": {
    appliesTo: (cell) => !mayDrop(cell),
    check: (trial) => expect(missingBacklog(trial)).toEqual([]),
  },

  "every loss has a warning": {
    check(trial) {
      const isReported = trial.warnings().some(({ code }) => code === "MESSAGES_DROPPED" || code === "MESSAGES_MISSED");
      expect(isReported ? [] : missingBacklog(trial)).toEqual([]);
    },
  },

  "the dropped count is true": {
    check(trial) {
      expect(trial.dropped()).toBe(trial.setting.dispatch === "reliable" ? 0 : missingBacklog(trial).length);
      expect(trial.warnings("MESSAGES_DROPPED").length > 0).toBe(trial.dropped() > 0);
    },
  },

  "later messages arrive": {
    check: (trial) => expect(trial.handled()).toEqual(expect.arrayContaining(trial.published.slice(-laterCount))),
  },

  "no duplicates": {
    appliesTo: (cell) => isNonReliable(cell) || isHealthy(cell),
    check: (trial) => expect(trial.handled()).toEqual([...new Set(trial.handled())]),
  },

  "a healthy application gets no warning or error": {
    appliesTo: isHealthy,
    check(trial) {
      expect(trial.warnings()).toEqual([]);
      expect(trial.replicas.flatMap(({ errors }) => errors)).toEqual([]);
    },
  },

  "diagnoses fit the topic": {
    appliesTo: isNonReliable,
    check(trial) {
      const problems = [...trial.warnings(), ...trial.replicas.flatMap(({ errors }) => errors)];
      const texts = [...problems.map(({ message }) => message), ...trial.reasons];
      expect(texts.filter((text) => /window|cursor|redeliver|duplicates/.test(text))).toEqual([]);
    },
  },

  "counters add up": {
    // A reliable message that a replica gives up is counted by the next one.
    appliesTo: (cell) => isNonReliable(cell) || ["slow work", "exhausted retries"].includes(cell.disturbance.name),
    check({ replicas }) {
      for (const replica of replicas) {
        const { received, handled, deadLettered, dropped, expired } = replica.consumer.subscription.status();
        expect(handled + deadLettered + dropped + expired).toBe(received);
        expect(handled).toBe(replica.handled.length);
      }
    },
  },

  "the process exits": {
    check: ({ replicas }) => expect(replicas.filter(({ app }) => app.handles().referenced > 0).length).toBe(0),
  },
};
