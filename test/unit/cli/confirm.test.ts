import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { confirmAction } from "../../../src/cli/confirm.ts";
import { UsageError } from "../../../src/cli/usage.ts";
import { rejection } from "../../support/outcomes.ts";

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
  const tty = terminal(typed);
  expect(await confirmAction("This deletes it", {}, tty)).toBe(expected);
  expect(tty.written()).toMatch(/^This deletes it\. Continue\? \[y\/N\] /);
});

test("skips the prompt with --yes", async () => {
  const tty = terminal("");
  expect(await confirmAction("This deletes it", { yes: true }, tty)).toBe(true);
  expect(tty.written()).toBe("");
});

test("requires --yes in non-interactive mode", async () => {
  const error = await rejection(confirmAction("This deletes it", {}, terminal("y\n", false)));
  expect(error).toBeInstanceOf(UsageError);
  expect((error as Error).message).toMatch(/^This deletes it\. .*--yes/);
});
