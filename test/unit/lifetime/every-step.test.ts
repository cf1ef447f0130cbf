import { describe, expect, test } from "vitest";
import { abort, closeClient, closings, silence, slackMs } from "./acts.ts";
import { everyTimer, seeds } from "./every-timer.ts";
import { others, producers } from "./programs.ts";
import { type Act, sendTimeoutMs } from "./walk.ts";

// Injects an abort, close or broker outage between any two steps of a client. Every promise must settle as expected,
// nothing may leak, and whatever is still open must keep working. test/unit/consumer/every-step.test.ts covers
// subscriptions.

const closeProducer: readonly Act[] = closings("the producer").map(({ name, options, silent = false }) => ({
  name,
  act({ producer, brokers }) {
    brokers.silence(silent && producer !== undefined);
    return producer !== undefined && options.map((option) => producer.close(option));
  },
  codes: ["CLOSED"],
  withinMs: options.at(-1)?.timeoutMs === 0 ? 1 : sendTimeoutMs + slackMs,
  closesClient: false,
}));

const acts: readonly Act[] = [abort, silence, ...closeProducer, ...closeClient];
const atEveryTimer = everyTimer();

describe.each(producers)("a producer: $name", (scenario) => {
  test.each(acts)("settles all promises and leaks no resources when $name", async (act) => {
    expect(await atEveryTimer(scenario, act, acts.indexOf(act))).toBeGreaterThan(5 * seeds);
  });
});

describe.each(others)("$name", (scenario) => {
  test.each([silence, ...closeClient])("settles all promises and leaks no resources when $name", async (act) => {
    expect(await atEveryTimer(scenario, act, acts.indexOf(act))).toBeGreaterThan(5 * seeds);
  });
});
