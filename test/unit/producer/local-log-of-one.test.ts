// With local storage, a move makes a log of one message look empty, and its next message gets offset 1. A cursor at 0
// would wait for ever for the message that has stayed behind.

import { expect, test } from "vitest";
import { repairAfterSending } from "../../../src/producer/setup/cursor-proofs.ts";
import type { CursorCalls } from "../../../src/provisioning/cursors/cursor-calls.ts";
import { seekToCut } from "../../../src/provisioning/cursors/cut-log.ts";

const empty = { first: 0, end: 0, firstAt: undefined, lastAt: undefined };
const logFrom = (first: number) => ({ first, end: first + 1, firstAt: Date.now(), lastAt: Date.now() });

test.each([
  [0, [0]],
  [1, []],
])("if its message has offset %i, a producer seeks to %j", async (first, expected) => {
  const seeks: number[] = [];
  const calls = {
    exported: async () => ({ end: 0, at: 0 }),
    range: async () => logFrom(first),
    diagnose: async () => ({ status: "caught_up", consumers: 0, backlog: 0 }),
    seek: async (_: string, offset: number) => seeks.push(offset) > 0,
  } as unknown as CursorCalls;
  await repairAfterSending(calls, { names: ["billing"], end: 0, isEndAssumed: false, at: Date.now() });
  expect(seeks).toEqual(expected);
});

test.each([
  [0, [0]],
  [1, [0, 1]],
])("if its seek reveals a backlog in a log that starts at %i, a consumer seeks to %j", async (first, expected) => {
  const seeks: number[] = [];
  const calls = {
    exported: async () => ({ end: 0, at: 0 }),
    sampleRange: async () => (seeks.length === 0 ? empty : logFrom(first)),
    diagnose: async () => (seeks.length === 0 ? { status: "caught_up", backlog: 0 } : { backlog: 1 }),
    isLoaded: async () => false,
    seek: async (_: string, offset: number) => seeks.push(offset) > 0,
  } as unknown as CursorCalls;
  await seekToCut(calls, "billing");
  expect(seeks).toEqual(expected);
});
