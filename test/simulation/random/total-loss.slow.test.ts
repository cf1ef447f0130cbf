// If an excuse accepts the loss of every message in a scenario without faults, it can hide any bug.
import { describe, expect, test } from "vitest";
import { check } from "./check.ts";
import { buildWithBug } from "./planted-bugs.ts";
import { plainPublisher } from "./publisher.ts";
import type { Scenario, ServiceSpec, TopicSpec } from "./scenario.ts";

const dispatches = ["reliable", "non-reliable"] as const;
const types = ["shared", "exclusive", "failover", "key-shared"] as const;

// Each leaves different evidence on the brokers: a message is acknowledged, unacknowledged, or never delivered.
const bugs = [
  {
    name: "every message is acknowledged without a handler",
    types,
    file: "consumer/deduplication/duplicate-filter.ts",
    original: "this.#deliver(delivery);",
    replacement: "source.markHandled(delivery);",
  },
  {
    name: "every message is ignored",
    types,
    file: "consumer/deduplication/duplicate-filter.ts",
    original: "this.#deliver(delivery);",
    replacement: "",
  },
  {
    name: "the key filter matches no key",
    types: ["key-shared"] as const,
    file: "consumer/partition/partition-consumer.ts",
    original: "keyFilters: [...keys]",
    replacement: 'keyFilters: ["no-such-key"]',
  },
];

for (const bug of bugs) {
  const programs = await buildWithBug(bug.name, bug);
  const cells = dispatches.flatMap((dispatch) => bug.types.map((type) => [dispatch, type] as const));

  describe(`if ${bug.name}`, () => {
    test.each(cells)("each loss is reported: %s, %s", async (dispatch, type) => {
      const { history, violations, expectedFailures } = await check(faultFree(dispatch, type), programs);
      const lost = violations.filter(({ kind }) => kind === "message lost").map(({ send }) => send?.id);

      expect(history.attempts.length).toBe(0);
      expect([...expectedFailures.keys()]).toEqual([]);
      expect(lost).not.toEqual([]);
      expect(lost).toEqual(history.sends.map(({ id }) => id));
    });
  });
}

function faultFree(dispatch: TopicSpec["dispatch"], type: ServiceSpec["type"]): Scenario {
  return {
    seed: 1,
    cluster: { brokers: 1, bugs: false, tokenLifetimeS: null },
    topic: { dispatch, partitions: 0, hasSchema: false },
    publishers: [{ ...plainPublisher, messages: 30, intervalMs: 300, keys: 50 }],
    services: [
      {
        link: "lan",
        type,
        replicas: 1,
        admin: false,
        deadLetter: false,
        reader: "run",
        concurrency: 1,
        order: "key",
        slowJobMs: 0,
        slowJobs: 0,
        spread: false,
        failures: "none",
      },
    ],
    requester: null,
    events: [],
  };
}
