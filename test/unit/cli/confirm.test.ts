import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { isConfirmed } from "../../../src/cli/confirm.ts";
import { UsageError } from "../../../src/cli/usage.ts";
import { rejection } from "../support/outcomes.ts";

function terminal(typed: string, isTTY: boolean = true) {
  const input = Object.assign(new PassThrough(), { isTTY });
  input.end(typed);
  let written = "";
  const output = { isTTY, write: (text: string) => (written += text) };
  return { input, output, written: () => written };
}

test.each<[string, boolean]>([
  ["y\n", true],
  [" YES \n", true],
  ["\n", false],
  ["no\n", false],
  ["yet\n", false],
  ["", false],
])("typing %j at the confirmation prompt returns %s", async (typed, expected) => {
  const one = terminal(typed);
  expect(await isConfirmed("This deletes it", {}, one)).toBe(expected);
  expect(one.written()).toMatch(/^This deletes it\. Continue\? \[y\/N\] /);
});

test("skips the prompt with --yes", async () => {
  const one = terminal("");
  expect(await isConfirmed("This deletes it", { yes: true }, one)).toBe(true);
  expect(one.written()).toBe("");
});

test("requires --yes in non-interactive mode", async () => {
  const error = await rejection(isConfirmed("This deletes it", {}, terminal("y\n", false)));
  expect(error).toBeInstanceOf(UsageError);
  expect((error as Error).message).toMatch(/^This deletes it\. .*--yes/);
});
