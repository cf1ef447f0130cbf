import { expect, test } from "vitest";
import { createEventReporter } from "../../../src/cli/event-reporter.ts";
import { DanubeError } from "../../../src/entries/main.ts";
import type { DanubeEvent } from "../../../src/events.ts";
import { withDetails } from "../../../src/lib/error-details.ts";

const url = "http://127.0.0.1:1";
const retrying = (
  attempt: number,
  error = new DanubeError("UNAVAILABLE", `cannot connect to ${url}`),
): DanubeEvent => ({
  type: "retrying",
  topic: "/default/t",
  attempt,
  delayMs: 1,
  error,
});
const silent: DanubeEvent = { type: "warning", code: "NO_BROKER_ANSWERS", message: "no broker is responding" };
const connected: DanubeEvent = { type: "connected", url };

function linesFor(...events: DanubeEvent[]): string[] {
  const lines: string[] = [];
  const listener = createEventReporter(5_000, (line) => lines.push(line));
  events.forEach(listener);
  return lines;
}

test("reports an unreachable broker only once per outage", () => {
  const waits = `cannot connect to ${url}; retrying for up to 5 s`;
  expect(linesFor(...[1, 2, 3, 4, 5].map((attempt) => retrying(attempt)), silent, connected)).toEqual([
    waits,
    `connected to ${url}`,
  ]);
  expect(linesFor(silent, retrying(4), connected, silent)).toEqual([
    "no broker is responding",
    `connected to ${url}`,
    "no broker is responding",
  ]);
});

test("does not report brief outages or broker error responses", () => {
  expect(linesFor(retrying(1), retrying(2), connected, retrying(4))).toEqual([]);
  expect(linesFor(retrying(4, new DanubeError("SCHEMA_NOT_FOUND", "not yet")))).toEqual([]);
});

test("replaces option names with CLI flags in warnings", () => {
  const message = 'list all brokers in "brokers"';
  expect(linesFor(withDetails({ type: "warning", code: "BROKER_ADDRESS", message }, { options: ["brokers"] }))).toEqual(
    ["list all brokers in --broker"],
  );
});

test("reports dropped messages, except those that are left when the command ends", () => {
  const dropped = (message: string): DanubeEvent => ({ type: "warning", code: "MESSAGES_DROPPED", message });
  expect(linesFor(dropped("overflow"), withDetails(dropped("closed"), { lostAtClose: true }))).toEqual(["overflow"]);
});
