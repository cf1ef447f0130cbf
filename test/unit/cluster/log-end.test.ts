import { expect, test } from "vitest";
import { endOf } from "../../../src/provisioning/cursors/cursor-calls.ts";

const local = { end: 0, at: 0 };
const exported = { end: 40, at: 1 };

test.each([
  ["an empty log", { first: 0, end: 0, firstAt: undefined, lastAt: undefined }, undefined, 0],
  ["a log of one message", { first: 0, end: 1, firstAt: 5, lastAt: 5 }, local, 1],
  ["a log that continues after its export", { first: 0, end: 50, firstAt: 5, lastAt: 9 }, exported, 50],
  ["an unreadable newest message", { first: 0, end: 1, firstAt: 5, lastAt: 5 }, exported, 40],
  ["the same, if the export is unknown", { first: 0, end: 1, firstAt: 5, lastAt: 5 }, undefined, undefined],
  ["messages from the write buffer", { first: 0, end: 1, firstAt: 5, lastAt: 9 }, local, undefined],
])("the end of the log with %s", (_, range, log, end) => {
  expect(endOf(range, log)).toBe(end);
});
