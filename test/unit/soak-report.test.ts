import { expect, onTestFinished, test, vi } from "vitest";
import type { Message } from "../../src/entries/main.ts";
import { type BugTrigger, BugWindows } from "../stress/soak/bug-windows.ts";
import { HandledLedger } from "../stress/soak/handled-ledger.ts";
import { acceptedBy } from "../stress/soak/violations.ts";

// The soak test must still detect failures on brokers with known bugs.

const topic = "/default/orders";

function setUp(triggers: BugTrigger[] = []) {
  const bugs = new BugWindows(triggers);
  const ledger = new HandledLedger("partition", () => 0, false, bugs);
  const handle = (offset: number) =>
    ledger.begin({ name: "c" }, {
      topic,
      offset,
      publishedAt: new Date(offset),
      text: () => String(offset),
    } as Message)(true);
  return { bugs, ledger, handle };
}

test("reports a stalled subscription even while a known broker bug is active", async () => {
  const { bugs, ledger } = setUp([{ bug: "killed-broker-loses-log", topic, at: Date.now() }]);
  const accepted = Array.from({ length: 1_000 }, (_, i) => ({ text: String(i), topic, sentAt: 0, at: Date.now() }));
  const oracle = acceptedBy({ topics: [topic], accepted: () => accepted, nudge() {} }, ledger, bugs);
  expect(await oracle.settled(300, () => false)).toEqual([expect.stringContaining("did not resume")]);
});

test("attributes message loss to a known broker bug only within the bug's topic and time window", () => {
  const at = Date.now();
  const { bugs, ledger } = setUp([{ bug: "a subscription that loads late after a move skips messages", topic, at }]);
  bugs.resumed();
  const { excused, violations } = ledger.reportFor([
    { text: "before", topic, sentAt: 0, at: at - 11_000 },
    { text: "inside", topic, sentAt: 0, at },
    { text: "elsewhere", topic: "/default/other", sentAt: 0, at },
    { text: "after", topic, sentAt: 0, at: at + 60_000 },
  ]);
  expect(excused).toEqual({ "a subscription that loads late after a move skips messages": 1 });
  expect(violations.map((text) => text.split(" ")[0])).toEqual(["#before", "#elsewhere", "#after"]);
});

test("reports out-of-order messages only while no known broker bug is active", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { bugs, ledger, handle } = setUp([
    { bug: "a subscription that loads late after a move skips messages", topic, at: Date.now() },
  ]);
  [2, 1].forEach(handle);
  bugs.resumed();
  vi.advanceTimersByTime(1);
  [4, 3].forEach(handle);
  expect(ledger.reportFor([]).violations).toEqual([expect.stringMatching(/^#3 .* behind offset 4/)]);
});
